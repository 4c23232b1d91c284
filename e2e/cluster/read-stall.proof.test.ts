/** The one case in which reads stop although a majority answers: docs/guarantees.md, "When reads stop". */
import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { test } from "node:test";
import { eventually } from "@caucus/base/testing";
import {
  ask,
  metric,
  type NodeProcess,
  notReadyReasons,
  readConsistent,
  setLags,
  startCaucus,
  write,
} from "@caucus/cli/testing";
import { EXIT_CODES } from "@caucus/cli-base";
import { APIS, type Connection } from "../mixed/apis.ts";
import {
  ELECTION_TIMEOUT_MS,
  hangAmidWrite,
  type Scene,
  stallSecondsOf,
  withScene,
} from "./lagging-members.ts";

/** A Consul session lasts twice its TTL, which is at least 10 s. Permissions are trusted for half as long. */
const SESSION_MS = 20_000;
const LEASE_MS = 15_000;
const PAUSE_MS = 500;

/** Makes a call again and again, without waiting for the last one, and keeps the outcomes. */
class Retries implements Disposable {
  readonly answers: unknown[] = [];
  readonly errors: string[] = [];
  readonly #timer: NodeJS.Timeout;

  constructor(call: () => Promise<unknown>, pauseMs: number = PAUSE_MS) {
    const attempt = () =>
      call().then(
        (answer) => this.answers.push(answer),
        (thrown) => this.errors.push(String(thrown)),
      );
    this.#timer = setInterval(attempt, pauseMs);
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }
}

async function grant(at: Connection, ttlMs: number): Promise<string> {
  return (await at.ask("POST /api/leases", { ttl_ms: ttlMs })).id;
}

async function remainingMsOf(at: Connection, lease: string): Promise<number> {
  return (await at.ask(`GET /api/leases/${lease}`)).remaining_ms;
}

async function hasEnded(leader: NodeProcess, lease: string): Promise<boolean> {
  return (await ask(leader, `/api/leases/${lease}`)).status === 404;
}

function causeOf({ followers }: Scene): string {
  return `the leader can't confirm reads or renewals, and leases don't expire, because node ${followers[0].label} may have committed a write that no other follower has stored yet`;
}

/** Call this once both followers have been told of an entry that their disks don't finish. */
async function killFirstFollower({ followers, leader }: Scene): Promise<void> {
  assert.equal(await stallSecondsOf(leader), 0);
  await readConsistent(leader, "key");
  await followers[0].kill();
  await eventually("the metric counts", async () => (await stallSecondsOf(leader)) > 0);
}

async function checkReports(scene: Scene): Promise<void> {
  const { leader } = scene;
  await eventually("the log says so", () => leader.output.includes(causeOf(scene)));
  assert.equal((await ask(leader, "/readyz")).status, 200);
  assert.ok((await notReadyReasons(leader)).includes(causeOf(scene)));
  assert.equal((await ask(leader, "/api/consistent_read/key?timeout_ms=500")).status, 504);
}

async function checkDoctor(scene: Scene, flags: readonly string[], token = ""): Promise<void> {
  const endpoint = `${scene.leader.tls ? "https" : "http"}://${scene.leader.apiAddress}`;
  await using doctor = startCaucus(
    ["doctor", "--endpoint", endpoint, ...flags],
    token === "" ? {} : { CAUCUS_TOKEN: token },
  );
  await eventually("the doctor finishes", () => doctor.end !== undefined);
  assert.equal(doctor.end?.code, EXIT_CODES.unhealthy.code, doctor.printed());
  assert.ok(doctor.printed().replace(/\s+/g, " ").includes(causeOf(scene)), doctor.printed());
}

async function checkRecovery({ leader }: Scene): Promise<void> {
  await eventually("a read", () => readConsistent(leader, "key"));
  assert.equal(await stallSecondsOf(leader), 0);
  await eventually("the log says so", () => leader.output.includes("confirms reads again"));
  assert.doesNotMatch((await notReadyReasons(leader)).join(), /can't confirm reads/);
}

test("N332: a leader whose reads stall names the follower that it waits for, until that one is back", (t) =>
  withScene(t, { hasSecret: false }, async (scene) => {
    const { followers, leader } = scene;
    await write(leader, "key", "");
    await hangAmidWrite(leader, followers);
    // Hung disks alone are no stall, however long they hang.
    await eventually("they have hung for more than an election timeout", async () => {
      const seconds = await metric(followers[0], "caucus_raft_disk_wait_seconds");
      return 1_000 * seconds > 1.5 * ELECTION_TIMEOUT_MS;
    });
    await killFirstFollower(scene);
    await checkReports(scene);
    await checkDoctor(scene, []);
    await followers[0].start();
    await checkRecovery(scene);
  }));

test("N333, N81: with a secret, a stall ends no lease or session, and an abandoned lease keeps its time", (t) =>
  withScene(t, { hasSecret: true }, async (scene) => {
    const { cluster, connect, followers, leader } = scene;
    const at = connect(leader);
    await write(leader, "key", "");
    const monitor = await cluster.caucus("auth", "token", "create", "monitor", "--role=monitor");
    const lease = await grant(at, LEASE_MS);
    const session = (await at.ask("PUT /v1/session/create", { TTL: "10s", Checks: [] })).ID;
    using ofLease = new Retries(() => APIS.own.renew(at, lease));
    using ofSession = new Retries(() => APIS.consul.renew(at, session));
    const abandoned = await grant(at, LEASE_MS);
    // A clock that began anew would give back what has passed by then.
    const before = await eventually("the abandoned lease has aged", async () => {
      const [atMs, remainingMs] = [performance.now(), await remainingMsOf(at, abandoned)];
      return remainingMs < LEASE_MS - 4_000 && { atMs, remainingMs };
    });

    await hangAmidWrite(leader, followers);
    await killFirstFollower(scene);
    await checkReports(scene);
    await eventually("permissions are no longer trusted", () =>
      ofLease.errors.some((error) => error.includes("can't check the credential")),
    );
    await checkDoctor(scene, ["--secret-file", cluster.members.secretFile]);
    const caFile = `${cluster.members.secretFile}.ca`;
    await writeFile(caFile, `${leader.tls?.ca}`);
    await checkDoctor(scene, ["--ca-file", caFile], monitor.trim());
    const stalledMs = await eventually("the stall has outlasted the session", async () => {
      const ms = Math.floor(1_000 * (await stallSecondsOf(leader)));
      return ms > SESSION_MS + ELECTION_TIMEOUT_MS && ms;
    });
    await setLags(followers[1], {});
    await checkRecovery(scene);

    const remainingMs = await remainingMsOf(at, abandoned);
    const unstalledMs = performance.now() - before.atMs - stalledMs;
    t.diagnostic(
      `${before.remainingMs} ms were left before a stall of ${stalledMs} ms, and ${remainingMs} after`,
    );
    assert.ok(remainingMs <= before.remainingMs);
    // The pause begins and ends an election timeout later than the stall.
    assert.ok(remainingMs >= before.remainingMs - unstalledMs - ELECTION_TIMEOUT_MS);
    await eventually("the abandoned lease ends", () => hasEnded(leader, abandoned));
    assert.ok(await APIS.own.renew(at, lease));
    assert.ok(await APIS.consul.renew(at, session));
    for (const { answers, errors } of [ofLease, ofSession])
      assert.ok(errors.length > 0 && !answers.includes(false));
  }));

test("N81: a follower that is cut off, a throttle and a refused credential stop no clock", (t) =>
  withScene(t, { hasSecret: true }, async ({ cluster, connect, followers, leader }) => {
    const [cut] = followers;
    const throttled = connect(leader, await cluster.token("throttled", "read,write=*"));
    const token = await cluster.token("revoked", "read,write=*");
    const revoked = connect(leader, token);
    const stranded = connect(cut);
    await cluster.caucus("throttle", "set", "token:throttled", "--rate", "1");
    const ofRevoked = await grant(revoked, 5_000);
    using refusals = new Retries(() => APIS.own.renew(revoked, ofRevoked));
    await cluster.caucus("auth", "token", "revoke", `${token.split("_")[1]}`);
    const ofStranded = await grant(stranded, 5_000);
    await setLags(cut, { isCutOff: true });
    using failures = new Retries(() => APIS.own.renew(stranded, ofStranded));
    // A throttle lets renewals pass, so this client only reads.
    const ofThrottled = await grant(throttled, 5_000);
    using flood = new Retries(() => APIS.own.get(throttled, "key"), 50);

    const stalls = new Set<number>();
    for (const lease of [ofStranded, ofThrottled, ofRevoked]) {
      await eventually("the lease ends", async () => {
        stalls.add(await stallSecondsOf(leader));
        return await hasEnded(leader, lease);
      });
    }
    assert.deepEqual([...stalls], [0]);
    await eventually("each has met its fault", () => {
      assert.match(refusals.errors.join(), /Error: 401 /);
      assert.match(failures.errors.join(), /Error: 50[34] /);
      assert.match(flood.errors.join(), /Error: 429 /);
    });
  }));
