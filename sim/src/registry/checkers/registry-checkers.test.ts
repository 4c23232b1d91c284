import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY_REGISTRY, type RegistryNode } from "@caucus/kv";
import type { ServiceEntry } from "@caucus/registry";
import type { Report } from "../../kernel/violation.ts";
import { NAMESAKE } from "../registry-world.ts";
import { CopiesAreStates } from "./copies-are-states.ts";
import { FairVerdicts } from "./fair-verdicts.ts";
import { checkGossipOnlyTakes } from "./gossip-only-takes.ts";
import { NamesStay } from "./names-stay.ts";
import { NoLateEffect } from "./no-late-effect.ts";

function objections(play: (report: Report) => void): string {
  const messages: string[] = [];
  play((message) => messages.push(message));
  return messages.join("\n");
}

const up = (name: string) => ({ name, state: "up", session: "1" }) as RegistryNode;

test("a copy with an entry that the state never had is objected to", () => {
  const entry = { node: up("a"), instance: { id: "w", modifyIndex: 2 } } as ServiceEntry;
  const show = (entries: ServiceEntry[]) => (report: Report) =>
    new CopiesAreStates(report).shown("a", {
      head: EMPTY_REGISTRY,
      service: (name) => ({ name, index: 1, entries, hidden: [] }),
    });
  assert.equal(objections(show([])), "");
  assert.match(objections(show([entry])), /but the state had \[\]/);
});

test("an early verdict, and one amid a mass silence, are objected to", () => {
  const mark = (names: string, isLost: boolean, atMs: number) => (report: Report) => {
    const checker = new FairVerdicts(report);
    checker.sees(1, [...names].map(up), 0);
    checker.markedDown("a", isLost, atMs);
  };
  assert.equal(objections(mark("ab", true, 3_000)), "");
  assert.match(objections(mark("ab", false, 14_000)), /not 15000/);
  assert.match(objections(mark("abc", true, 3_000)), /3 of 3 nodes are silent/);
});

test("a report that takes effect after a later one is objected to", () => {
  const late = objections((report) => {
    const checker = new NoLateEffect(report);
    for (const ifIndex of [5, 3]) {
      const reports = [{ id: "w", ifIndex, results: [], removal: undefined }];
      checker.executed({ kind: "report-checks", node: "a", reports }, () => true);
    }
  });
  assert.match(late, /as of 3 took effect after one as of 5/);
});

test("a second claim of one process is objected to, unless it answers that of a namesake", () => {
  const claims = (...all: [session: string, ifVersion: number][]) =>
    objections((report) => {
      const checker = new NoLateEffect(report);
      for (const [session, ifVersion] of all) {
        const definition = { name: "a", session } as never;
        checker.executed({ kind: "claim-node", definition, ifVersion }, () => true);
      }
    });
  assert.equal(claims(["1", 0], [NAMESAKE, 1], ["1", 2]), "");
  assert.match(claims(["1", 0], ["1", 1]), /took effect after/);
  assert.match(claims(["1", 0], [NAMESAKE, 1], ["1", 0]), /took effect after/);
});

test("gossip that adds, empties an answer, or counts beside a leader is objected to", () => {
  const [good, other, bad] = [
    { status: "passing" },
    { status: "warning" },
    { status: "critical" },
  ] as const;
  const check = (available: Pick<ServiceEntry, "status">[], isInTouch: boolean) =>
    objections((report) => checkGossipOnlyTakes([good, other, bad], available, isInTouch, report));
  assert.equal(check([good], false), "");
  assert.match(check([good, bad], false), /not healthy/);
  assert.match(check([], false), /the last/);
  assert.match(check([good], true), /hears its leader/);
});

test("a name that leaves a holder that is not down is objected to", () => {
  const move = (state: RegistryNode["state"]) => (report: Report) => {
    const checker = new NamesStay(report);
    checker.committed("a", { ...up("a"), address: "here", state });
    checker.committed("a", { ...up("a"), address: "there" });
  };
  assert.equal(objections(move("down")), "");
  assert.match(objections(move("restarting")), /went to there while it was restarting at here/);
});
