import fs from "node:fs";
import { totalmem } from "node:os";
import { decodeText } from "@caucus/base";

/** The soft limit of v1, which is Docker's `--memory-reservation`, only says whose pages go first. */
const V1 = { mount: "/sys/fs/cgroup/memory", files: ["memory.limit_in_bytes"] } as const;
const V2 = { mount: "/sys/fs/cgroup", files: ["memory.max", "memory.high"] } as const;

/**
 * The memory limit that the kernel enforces now, in MB: the least of this process's cgroup and those above it. Node.js
 * reads only the first, and misses even that if the system has both versions of cgroups.
 */
export function cgroupLimitMb(): number | undefined {
  const groups = textAt("/proc/self/cgroup");
  const ofV1 = /^\d+:(?:\w+,)*memory(?:,\w+)*:(.*)$/m.exec(groups)?.[1];
  const { files, mount } = ofV1 === undefined ? V2 : V1;
  const names = (ofV1 ?? /^0::(.*)$/m.exec(groups)?.[1] ?? "").split("/");
  // The group is outside of this namespace, so none of those that it shows is above it.
  if (names.includes("..")) return undefined;
  // A container may see its own group at the root of the mount, and not under its name.
  const folders = new Set(names.map((_, at) => [mount, ...names.slice(1, at + 1)].join("/")));
  const limits = [...folders].flatMap((folder) =>
    files.map((file) => Number(textAt(`${folder}/${file}`))),
  );
  // No limit is "max" or about 2 ** 63. Some sandboxes report theirs as the size of the machine, so an equal one counts.
  const real = limits.filter((bytes) => bytes >= 1_000_000 && bytes <= totalmem());
  return real.length === 0 ? undefined : Math.floor(Math.min(...real) / 1_000_000);
}

/** Empty if the system has no such file. */
function textAt(path: string): string {
  try {
    return decodeText(fs.readFileSync(path));
  } catch {
    return "";
  }
}
