import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ReadCache } from "./read-cache.ts";

const SMALL: Uint8Array = Uint8Array.of(1);
const CHANGED: Uint8Array = Uint8Array.of(2);

describe("ReadCache", () => {
  it("follows the writes of the keys that were read, and of no others", () => {
    const cache = new ReadCache();
    cache.add("read", SMALL);
    cache.update("read", CHANGED);
    cache.update("other", CHANGED);
    assert.equal(cache.get("read"), CHANGED);
    assert.equal(cache.get("other"), undefined);
    cache.update("read", undefined);
    assert.equal(cache.get("read"), undefined);
  });

  it("keeps what is read again and again, and forgets the rest", () => {
    const cache = new ReadCache();
    cache.add("often", SMALL);
    cache.add("once", SMALL);
    for (let number = 0; number < 20_000; number++) {
      cache.add(`key-${number}`, SMALL);
      assert.equal(cache.get("often"), SMALL);
    }
    assert.equal(cache.get("once"), undefined);
    assert.equal(cache.get("key-0"), undefined);
  });

  it("never shows an old value, wherever the new one is kept", () => {
    const cache = new ReadCache();
    cache.add("key", SMALL);
    for (let number = 0; number < 10_000; number++) {
      cache.add(`key-${number}`, SMALL);
      const value = Uint8Array.of(number);
      cache.update("key", value);
      assert.equal(cache.get("key"), value);
    }
  });

  it("does not hold large records", () => {
    const cache = new ReadCache();
    cache.add("large", new Uint8Array(3_000));
    assert.equal(cache.get("large"), undefined);
    cache.add("grows", SMALL);
    cache.update("grows", new Uint8Array(3_000));
    assert.equal(cache.get("grows"), undefined);
  });
});
