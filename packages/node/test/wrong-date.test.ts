/** What a whole node does while its machine's clock is wrong, and what it leaves undone. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "@caucus/base";
import { eventually } from "@caucus/base/testing";
import { KNOWN_STATE_LEVEL } from "@caucus/kv";
import { withNodes } from "./test-cluster.ts";

const DAY_MS = 86_400_000;
const NAME = "0".repeat(16);

test("N320: a date that is far ahead deletes an expired token only once it has lasted for a day", (t) =>
  withNodes(1, async ([node]) => {
    const moved = { dateMs: 0, timeMs: 0 };
    const [now, date] = [performance.now.bind(performance), Date.now];
    t.mock.method(performance, "now", () => now() + moved.timeMs);
    t.mock.method(Date, "now", () => date() + moved.timeMs + moved.dateMs);
    const lines: string[] = [];
    const log = (line: string) => void lines.push(line);
    await node.start({ join: [node.address], logger: { ...silentLogger, info: log, warn: log } });
    await eventually("the level", () => node.service.status().stateLevel === KNOWN_STATE_LEVEL);
    const record = {
      ...({ kind: "token", name: NAME, label: "job", roles: [], hash: "0".repeat(64) } as const),
      ...{ isInvitation: false, createdAtMs: 1, usedAtMs: 0, expiresAtMs: date() + 90 * DAY_MS },
    };
    await node.service.write({ kind: "put-auth-record", record }, { principal: { kind: "root" } });
    const logged = (pattern: RegExp, count = 1) =>
      eventually(`${pattern}`, () => lines.filter((line) => pattern.test(line)).length === count);

    moved.timeMs = 2 * DAY_MS;
    await eventually("the date counts", () => node.node.access.deletionDateMs() > 0);
    moved.dateMs = 100 * DAY_MS;
    await logged(/date has jumped 8640000 s ahead/);
    assert.equal(node.node.access.deletionDateMs(), 0);
    assert.ok(node.node.access.trustedDateMs() < record.expiresAtMs, "locks stay too");
    moved.dateMs = 0;
    await logged(/date has jumped 8640000 s back/);
    assert.ok(node.node.access.read("token", NAME));

    moved.dateMs = 100 * DAY_MS;
    await logged(/s ahead/, 2);
    moved.timeMs += DAY_MS;
    await logged(/deleted expired tokens/);
    assert.equal(node.node.access.read("token", NAME), undefined);
    t.mock.restoreAll();
  }));
