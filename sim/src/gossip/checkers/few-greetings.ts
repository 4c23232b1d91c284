import { formatSocketAddress } from "@caucus/chitchat";
import { decodeSealHeader } from "@caucus/chitchat/wire";
import type { Report } from "../../kernel/violation.ts";
import type { GossipChecker } from "./gossip-checker.ts";

const PER_SECOND_MAX = 10;

/** An address gets at most ten greetings a second, none longer than what it answers (G30). */
export function fewGreetings(report: Report): GossipChecker {
  const times = new Map<string, readonly number[]>();
  let came = { from: "", bytes: 0 };
  return {
    received(_process, datagram, from) {
      came = { from: formatSocketAddress(from), bytes: datagram.length };
    },
    sealed({ label, nowMs, startedMs }, { datagram }) {
      if (decodeSealHeader(datagram)?.kind !== "greeting") return;
      if (datagram.length > came.bytes)
        report(`node ${label} answers ${came.bytes} bytes with a greeting of ${datagram.length}`);
      const pair = `${label} ${startedMs} ${came.from}`;
      const recent = [...(times.get(pair) ?? []), nowMs].filter((ms) => nowMs - ms < 1_000);
      times.set(pair, recent);
      if (recent.length > PER_SECOND_MAX)
        report(`node ${label} greets ${came.from} ${recent.length} times in a second`);
    },
  };
}
