import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { freePorts } from "@caucus/base/testing";

/** A folder that every user may enter, and that ends with the test. */
export function scratchFolder(t: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), "caucus-test-"));
  t.after(() => rmSync(folder, { recursive: true }));
  chmodSync(folder, 0o755);
  return folder;
}

/** The arguments of a cluster of one node, and its address. */
export async function singleNode(
  dataDirectory: string,
): Promise<{ readonly argv: readonly string[]; readonly address: string }> {
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const argv = ["node", "--id=1", "--bootstrap-expect=1", `--listen=${address}`];
  return { argv: [...argv, `--data-dir=${dataDirectory}`], address };
}
