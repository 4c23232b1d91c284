import assert from "node:assert/strict";
import { test } from "node:test";
import { withoutInternalMembers } from "./internal-members.ts";

test("published types lose their internal members, and keep all others on their lines", () => {
  const lines = [
    "+export declare class Server {",
    "+    /** Offered. */",
    "+    readonly config: Config;",
    "-    /** @internal */",
    "-    readonly waits: Waits;",
    "+    close(): void;",
    "-    /**",
    "-     * Has inner lines;",
    "-     * @internal",
    "-     */",
    "-    count(options: {",
    "-        readonly all: boolean;",
    "-    }): number;",
    "+    /** Offered too. */",
    "+    open(): void;",
    "+}",
  ];
  assert.deepEqual(
    withoutInternalMembers(lines.map((line) => line.slice(1)).join("\n")).split("\n"),
    lines.map((line) => (line.startsWith("+") ? line.slice(1) : "")),
  );
});
