import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "@caucus/base";
import { AccessRefusals } from "./access-refusals.ts";
import { ClientMistakes } from "./client-mistakes.ts";

const CLIENT = { remoteAddress: "192.0.2.1" };

function mistakes() {
  const [refusals, lines, clock] = [new AccessRefusals(undefined), [] as string[], { nowMs: 0 }];
  const warn = (text: string, fields?: object) => void lines.push(text + JSON.stringify(fields));
  const noted = new ClientMistakes(refusals, { ...silentLogger, warn }, () => clock.nowMs);
  return { clients: refusals.clients, clock, lines, noted };
}

test("H251: a mistake is logged once in five minutes, and a flood at a bounded rate", () => {
  const { clients, clock, lines, noted } = mistakes();
  for (; clock.nowMs <= 400_000; clock.nowMs += 1_000) noted.note(CLIENT, { of: "host", why: "a" });
  assert.equal(lines.length, 2);
  for (let at = 0; at < 1_000; at++) noted.note(CLIENT, { of: "host", why: `name ${at}` });
  assert.deepEqual([lines.length, clients.list().length], [22, 64]);
});

test("H251: credentials in a URL go nowhere, and names not to those who may only view the cluster", () => {
  const { clients, lines, noted } = mistakes();
  const why = 'check "service:payroll": the URL must begin with http://, not "me:hunter2@db/"';
  noted.note(CLIENT, { of: "registration", why, service: "payroll", listed: "unquoted" });
  assert.match(lines.join(), /^a registration was refused.*192.0.2.1.*payroll.*must begin/);
  assert.doesNotMatch(lines.join(), /hunter2/);
  assert.match(JSON.stringify(clients.list()), /must begin/);
  assert.doesNotMatch(JSON.stringify(clients.list()), /payroll|hunter2/);
});
