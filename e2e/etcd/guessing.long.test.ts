import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type ClientHttp2Session, connect } from "node:http2";
import { test } from "node:test";
import { setInterval } from "node:timers/promises";
import { createSecureContext } from "node:tls";
import { SteadyClock } from "@caucus/base/testing";
import { clusterView } from "@caucus/cli/testing";
import { startEtcdPort } from "../programs/etcd/etcd-port.ts";

const GUESSES = 4_000;
const GUESS_EVERY_MS = 5;

/** Calls a method whose request has these short texts as its first fields. Resolves with the code. */
async function call(session: ClientHttp2Session, method: string, texts: string[], token = "") {
  const fields = texts.flatMap((text, at) => [8 * at + 10, text.length, ...Buffer.from(text)]);
  const head = {
    ":method": "POST",
    ":path": `/etcdserverpb.${method}`,
    "content-type": "application/grpc",
  };
  const stream = session.request({ ...head, ...(token && { token }) });
  let code: unknown;
  for (const event of ["response", "trailers"])
    stream.on(event, (headers) => (code = headers["grpc-status"]));
  await once(stream.end(Buffer.from([0, 0, 0, 0, fields.length, ...fields])).resume(), "close");
  return Number(code);
}

// With many addresses, the limits on each leave the member to hash all the time.
for (const count of [1, 200]) {
  test(`H103: 200 wrong passwords a second from ${count} addresses leave others served, and the leader in place`, async (t) => {
    const { addresses, cluster, tls } = await startEtcdPort(3, true);
    const sessions: ClientHttp2Session[] = [];
    const ending = new AbortController();
    t.after(() => {
      ending.abort();
      for (const session of sessions) session.destroy();
      return cluster.stop();
    });
    const leader = await cluster.leader();
    const secureContext = createSecureContext({ ca: readFileSync(tls?.ca ?? "") });
    for (let at = 0; at <= count; at++) {
      const options = { secureContext, localAddress: `127.0.1.${at + 1}` };
      sessions.push(connect(`https://${addresses[leader.label - 1]}`, options));
      await once(sessions[at] as ClientHttp2Session, "connect");
    }
    const [client, ...guessers] = sessions as [ClientHttp2Session, ...ClientHttp2Session[]];
    assert.equal(await call(client, "Auth/UserAdd", ["app", "right"], tls?.token), 0);
    assert.equal(await call(client, "Auth/Authenticate", ["app", "right"]), 0);
    const { term } = await clusterView(leader);

    const guesses: Promise<number>[] = [];
    const keepCalling = async (method: string, texts: string[], token?: string) => {
      const timesMs: number[] = [];
      for await (const _ of setInterval(token ? 10 : 1_000, 0, ending)) {
        if (guesses.length >= GUESSES) break;
        const beganMs = performance.now();
        assert.equal(await call(client, method, texts, token), 0);
        timesMs.push(Math.round(performance.now() - beganMs));
      }
      timesMs.sort((a, b) => a - b);
      t.diagnostic(
        `${method}: ${timesMs.length} calls, median ${timesMs[timesMs.length >> 1]} ms, worst ${timesMs.at(-1)} ms`,
      );
    };
    const guess = async () => {
      // A starved machine stops the test and the members alike, so that time is not made up for.
      using clock = new SteadyClock(2 * GUESS_EVERY_MS);
      const beganMs = clock.nowMs();
      for await (const _ of setInterval(GUESS_EVERY_MS, 0, ending)) {
        const due = (clock.nowMs() - beganMs) / GUESS_EVERY_MS;
        while (guesses.length < Math.min(GUESSES, due))
          guesses.push(
            call(guessers[guesses.length % count] ?? client, "Auth/Authenticate", [
              "app",
              `wrong ${guesses.length}`,
            ]),
          );
        if (guesses.length >= GUESSES) return;
      }
    };
    await Promise.all([
      guess(),
      keepCalling("KV/Put", ["a"], tls?.token),
      keepCalling("Auth/Authenticate", ["app", "right"]),
    ]);
    const codes = await Promise.all(guesses);
    assert.ok(codes.every((code) => [3, 8, 14].includes(code)));
    assert.equal((await clusterView(leader)).term, term);
    t.diagnostic(`${codes.filter((code) => code === 3).length} guesses were checked`);
  });
}
