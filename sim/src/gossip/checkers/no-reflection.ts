import type { SocketAddress } from "@caucus/chitchat";
import { formatSocketAddress } from "@caucus/chitchat";
import type { Report } from "../../kernel/violation.ts";
import { labelOf } from "../addresses.ts";
import type { GossipChecker } from "./gossip-checker.ts";

const FACTOR_MAX = 4;
/** Limit for an unsolicited Syn. It may list the nodes that are said to run at its destination. */
const UNASKED_BYTES_MAX = 400;

/**
 * An address that has never proved that it receives datagrams is sent at most four times as many
 * bytes as came from it (G20). No node runs at an adversary's address, so such an address never
 * gives that proof.
 */
export function noReflection(report: Report): GossipChecker {
  let cause: { readonly from: string; readonly bytes: number; answered: number } | undefined;
  return {
    received(_process, { length: bytes }, from) {
      cause = { from: formatSocketAddress(from), bytes, answered: 0 };
    },
    sent(process, _message, bytes, to) {
      if (!isStranger(to)) return;
      const address = formatSocketAddress(to);
      if (cause?.from !== address) {
        if (bytes <= UNASKED_BYTES_MAX) return;
        report(`node ${process.label} sends ${bytes} bytes to ${address}, which never answered`);
        return;
      }
      cause.answered += bytes;
      if (cause.answered <= FACTOR_MAX * cause.bytes) return;
      report(
        `node ${process.label} answers ${cause.bytes} bytes from ${address} with ${cause.answered}`,
      );
    },
    stepped() {
      cause = undefined;
    },
  };
}

function isStranger(address: SocketAddress): boolean {
  return labelOf(address) === 0;
}
