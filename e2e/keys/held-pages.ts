/**
 * Loaded into a member that runs unbundled (`node --import`). A list then waits for good after its eighth key, as it
 * might for memory. On SIGUSR2, the member prints how many wait, and the bytes of all buffers that are alive.
 */
import { collectGarbage } from "@caucus/base/garbage";
import { PagedList } from "@caucus/server";

const KEYS_SENT = 8;
const waiters: unknown[] = [];
/** These only measure a range of etcd's API, before any of it is sent. */
const measuring = new WeakSet<object>();
const { heads, page } = PagedList.prototype;

PagedList.prototype.heads = function (encoding) {
  const list = heads.call(this, encoding);
  measuring.add(list);
  return list as never;
};

PagedList.prototype.page = function () {
  if (this.keys < KEYS_SENT || measuring.has(this)) return page.call(this);
  return new Promise((resolve) => waiters.push(resolve));
};

process.on("SIGUSR2", () => {
  collectGarbage({ type: "major", flavor: "last-resort" });
  console.log(`${waiters.length} lists wait beside ${process.memoryUsage().external} bytes`);
});
