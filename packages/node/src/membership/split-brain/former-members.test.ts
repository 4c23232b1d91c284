import assert from "node:assert/strict";
import { test } from "node:test";
import { type Configuration, EMPTY_CONFIGURATION, type Member } from "@caucus/raft";
import { openMemoryStorage } from "@caucus/storage";
import { readIntention, writeIntention } from "../join/intention.ts";
import { FormerMembers } from "./former-members.ts";

function memberOf(label: number): Member {
  const key = label.toString(16).padStart(32, "0");
  return { key, label, rpcAddress: `h${label}:1`, apiAddress: `h${label}:1` };
}

function among(...members: readonly Member[]): Configuration {
  return { ...EMPTY_CONFIGURATION, members };
}

const [ONE, TWO, THREE] = [memberOf(1), memberOf(2), memberOf(3)];

test("N44: whoever has left is remembered on disk, whatever else the node binds itself to", async () => {
  const { identity } = openMemoryStorage({ label: 2 });
  await identity.joinCluster("c".repeat(32));
  await writeIntention(identity, { kind: "joining" });
  const former = new FormerMembers(identity);
  await former.note(among(ONE, TWO, THREE));
  await Promise.all([former.note(among(TWO, THREE)), writeIntention(identity, undefined)]);
  assert.deepEqual(new FormerMembers(identity).all(among(TWO, THREE)), [TWO, THREE, ONE]);
  assert.equal(readIntention(identity), undefined);
  await former.note(among(TWO));
  assert.deepEqual(former.all(among(TWO, THREE)), [TWO, THREE, ONE], "it is back");
});

test("N44: only so many are remembered", async () => {
  const { identity } = openMemoryStorage({ label: 2 });
  const former = new FormerMembers(identity);
  for (let label = 3; label < 60; label++) {
    await former.note(among(TWO, memberOf(label)));
  }
  const known = former.all(among(TWO));
  assert.deepEqual([known.length, known[1]?.label], [33, 58]);
});
