import assert from "node:assert/strict";
import { test } from "node:test";
import { addressRule } from "./address-rule.ts";

function allowed(ips: string, networks: string[] = [], allowsLinkLocal = false): string {
  const rule = addressRule(networks, allowsLinkLocal);
  return ips
    .split(" ")
    .filter((ip) => rule(ip) === undefined)
    .join(" ");
}

test("V8: link-local and metadata addresses are known in all their forms", () => {
  for (const ips of [
    "169.254.169.254 169.254.0.1 fe80::1%eth0 febf::1",
    "100.100.100.200 168.63.129.16 192.0.0.192 fd00:ec2::254 fd20:ce::254 fd00:c1::a9fe:a9fe",
    "::ffff:169.254.169.254 ::ffff:a9fe:a9fe ::169.254.1.1 64:ff9b::a9fe:1 ::ffff:100.100.100.200",
  ]) {
    assert.deepEqual([allowed(ips), allowed(ips, ["0.0.0.0/0", "::/0"])], ["", ""]);
    assert.equal(allowed(ips, [], true), ips);
  }
  const others = "127.0.0.1 169.253.0.1 254.128.0.1 100.100.100.201 ::1 fec0::1 fd00::1";
  assert.equal(allowed(others), others);
});

test("V8: a list of networks allows only those", () => {
  const ips = "10.1.127.9 10.1.128.0 ::ffff:10.1.0.1 127.0.0.1 0.0.0.0 ::1 2001:db8::7";
  assert.equal(allowed(ips, ["10.1.0.0/17", "::1"]), "10.1.127.9 ::ffff:10.1.0.1 ::1");
  assert.equal(allowed(ips, ["::/0"]), "::1 2001:db8::7");
  assert.equal(allowed("169.254.0.1", ["10.0.0.0/8"], true), "");
  for (const bad of ["", "web", "10.0.0.0/33", "10.0.0.0/", "10.0.0/8", "::/129"])
    assert.throws(() => addressRule([bad], false), /such as 10.0.0.0\/8, not/);
});
