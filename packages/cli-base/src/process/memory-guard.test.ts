import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { test } from "node:test";
import { guarded, onMemoryShort } from "@caucus/base";
import { collectGarbage } from "@caucus/base/garbage";
import { eventually, needs } from "@caucus/base/testing";
import { anonymousBytes, guardMemory, PROGRAM_BYTES, shareAt } from "./memory-guard.ts";

const MB = 1_000_000;

test("H260: the share is whole far from the limit, and falls in steps to nothing", () => {
  const shares = [100, 200, 250, 300, 320, 330, 600].map((mb) => shareAt(mb * MB, 512 * MB));
  assert.deepEqual(shares, [1, 1, 1 / 2, 1 / 8, 1 / 8, 0, 0]);
});

test("H260: a full cache of RocksDB leaves a large member its whole share", () => {
  const shares = [4_600, 9_500].map((mb) => shareAt(mb * MB, 10_000 * MB, 3_976 * MB));
  assert.deepEqual(shares, [1, 0]);
});

test("H260: caches shrink only near the limit, and until the guard ends", needs("/proc"), (t) => {
  let shrunk = 0;
  t.after(onMemoryShort(() => shrunk++));
  const under = (limitMb: number): number[] => {
    const ending = new AbortController();
    guardMemory(limitMb * MB, ending.signal);
    const seen = [guarded(8), shrunk];
    ending.abort();
    return [...seen, guarded(8)];
  };
  assert.deepEqual(under(1_000_000), [8, 0, 8]);
  assert.deepEqual(under(77), [0, 1, 8]);
});

test("H260: near the limit, old buffers are collected", needs("/proc"), async (t) => {
  const buffers = (): number => process.memoryUsage().arrayBuffers;
  let held: Buffer | undefined = Buffer.alloc(30 * MB);
  const gone = new WeakRef(held);
  await new Promise(setImmediate);
  held = undefined;
  const before = buffers();
  guardMemory(77 * MB, t.signal);
  await eventually("it is freed", () => buffers() < before - 20 * MB, 3_000);
  assert.equal(gone.deref(), undefined);
});

test(
  "H260: near the limit, the pages that the heap has left are given back",
  needs("/proc"),
  async (t) => {
    const held: unknown[] = [Array.from({ length: 1_000_000 }, (_, at) => ({ list: [at] }))];
    // Just below the last mark, where a large young generation would be a reason to collect, too.
    guardMemory(PROGRAM_BYTES + anonymousBytes() / 0.7, t.signal);
    const before = process.memoryUsage.rss();
    // V8 may collect by itself, before the guard does.
    held.pop();
    collectGarbage({ type: "major" });
    const isGivenBack = (): boolean => process.memoryUsage.rss() < before - 50 * MB;
    await eventually("the process has shrunk", isGivenBack, 5_000);
  },
);

test(
  "H260: near the limit, the pages that the allocator has freed are given back",
  needs("/proc"),
  async (t) => {
    // Each is too small to be mapped by itself, and those that stay keep the others from the end of the heap.
    let held = Array.from({ length: 2_000 }, () => Buffer.alloc(60_000, 1));
    const before = process.memoryUsage.rss();
    held = held.filter((_, at) => at % 20 === 19);
    guardMemory(77 * MB, t.signal);
    const isGivenBack = (): boolean => process.memoryUsage.rss() < before - 80 * MB;
    await eventually("the process has shrunk", isGivenBack, 5_000);
    assert.equal(held.length, 100);
  },
);

test(
  "H266: with little memory, the system queues little for a client that does not read",
  needs("/proc"),
  async (t) => {
    const server = createServer().listen(0, "127.0.0.1");
    t.after(() => server.close());
    await once(server, "listening");
    const takenUnder = async (limitMb: number): Promise<number> => {
      const ending = new AbortController();
      guardMemory(limitMb * MB, ending.signal);
      const client = connect((server.address() as AddressInfo).port, "127.0.0.1").pause();
      const [socket] = await once(server, "connection");
      socket.on("error", () => {}).write(Buffer.alloc(16 * MB));
      const taken = 16 * MB - socket._handle.writeQueueSize;
      for (const end of [socket, client]) end.destroy();
      ending.abort();
      return taken;
    };
    const [little, plenty] = [await takenUnder(1_024), await takenUnder(2_048)];
    assert.ok(little < 400_000 && plenty > 2 * little, `${little} and ${plenty}`);
  },
);
