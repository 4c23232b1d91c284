import assert from "node:assert/strict";
import { test } from "node:test";
import { flagsText } from "../member-options.ts";
import { consulGuards } from "./consul-guards.ts";

test("of a newer Consul's settings, only verify_incoming for HTTPS demands certificates", () => {
  for (const isOn of [true, false]) {
    const TLS = { HTTPS: { VerifyIncoming: isOn }, InternalRPC: { VerifyIncoming: !isOn } };
    const guards = consulGuards({ DebugConfig: { TLS, HTTPSAddrs: ["tcp://[::]:8501"] } }, true);
    assert.equal(flagsText(guards).includes("--client-cert-auth"), isOn);
    assert.doesNotMatch(guards.unknown.join(), /verify_incoming/);
  }
});

test("a Consul that does not tell its settings counts as guarded, and the import says so", () => {
  const guards = consulGuards({}, false);
  assert.ok(guards.isGuarded);
  assert.match(flagsText(guards), /--client-cert-auth/);
  assert.match(guards.unknown.join(), /allow_write_http_from.*block_endpoints.*verify_incoming/);
});

test("V31: settings that change answers are named, and one that locks clients out is a loss", () => {
  const DebugConfig = { HTTPSAddrs: [], DNSOnlyPassing: true, ACLDefaultPolicy: "allow" };
  const open = consulGuards({ DebugConfig }, false);
  assert.match(open.differences.join(), /dns_config.only_passing.*--dns-only-passing/);
  assert.deepEqual([open.isGuarded, open.lost, open.remedies], [false, [], []]);
  assert.match(consulGuards({ DebugConfig }, true).lost.join(), /^Consul has acl.default_policy/);
});
