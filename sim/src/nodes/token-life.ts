/** One token, from its creation until after its revocation, and what is promised meanwhile. */
import { CaucusError, encodeUtf8 } from "@caucus/base";
import { CheckedCaller, type Command, type KeyValues, type WriteResult } from "@caucus/node";
import type { NodesCluster } from "./node-machine.ts";
import type { NodeProcess } from "./node-process.ts";

const timeoutMs = 3_000;
const HASH = "0".repeat(64);
const ALL_KEYS = { from: new Uint8Array(0), to: undefined };

export class TokenLife {
  readonly #world: NodesCluster;
  readonly #id: string;
  #isRevoking = false;
  #revoked: WriteResult | undefined;
  /** The latest that the token has written, and that its watches were told. */
  #writtenIndex = 0;
  #toldRevision = 0;

  constructor(world: NodesCluster, number: number) {
    this.#world = world;
    this.#id = String(number).padStart(16, "0");
  }

  /** Returns whether the creation was acknowledged. */
  async create(process: NodeProcess): Promise<boolean> {
    return (await asRoot(process, puttingToken(this.#id, "holder"))) !== undefined;
  }

  async revoke(process: NodeProcess): Promise<void> {
    this.#isRevoking = true;
    this.#revoked = await asRoot(process, {
      kind: "delete-auth-record",
      table: "token",
      name: this.#id,
    });
    if (this.#revoked !== undefined) this.#world.counters.add("token revoked");
    this.#judge();
  }

  write(process: NodeProcess): Promise<void> {
    return this.#use(process, async (keyValues) => {
      const key = encodeUtf8(`token ${this.#id}`);
      const { index } = await keyValues.write({ kind: "put", key, value: key }, { timeoutMs });
      this.#writtenIndex = Math.max(this.#writtenIndex, index);
      this.#judge();
    });
  }

  read(process: NodeProcess): Promise<void> {
    const wasRevoked = this.#revoked !== undefined;
    return this.#use(process, async (keyValues) => {
      await keyValues.get(encodeUtf8("any"), { timeoutMs });
      if (wasRevoked) this.#report(`has made a linearizable read on node ${process.label}`);
    });
  }

  watch(process: NodeProcess): Promise<void> {
    return this.#use(process, async (keyValues) => {
      await keyValues.history({ timeoutMs });
      keyValues.watch(
        { range: ALL_KEYS },
        {
          tell: (message) => {
            if (message.kind === "events")
              this.#toldRevision = Math.max(this.#toldRevision, message.revision);
            this.#judge();
            return "ready";
          },
          end: () => {},
        },
      );
    });
  }

  /** N100: however far behind a node is, it does not refuse a token that is valid. */
  async #use(process: NodeProcess, use: (keyValues: KeyValues) => Promise<void>): Promise<void> {
    const { counters, suite } = this.#world;
    const { keyValues } = callerWith(this.#id, process);
    try {
      await process.call(timeoutMs, () => use(keyValues));
      counters.add("token accepted");
    } catch (thrown) {
      if (CaucusError.from(thrown).code !== "unauthenticated") return;
      counters.add("token refused");
      if (!this.#isRevoking)
        suite.report("Valid Tokens Work", `node ${process.label} refuses token ${this.#id}`);
    }
  }

  /** K80, N101: nothing that comes after the revocation in the log. */
  #judge(): void {
    if (this.#revoked === undefined) return;
    if (this.#writtenIndex > this.#revoked.index)
      this.#report(`has written entry ${this.#writtenIndex}`);
    if (this.#toldRevision > this.#revoked.result.revision)
      this.#report(`was told revision ${this.#toldRevision}`);
  }

  #report(what: string): void {
    const message = `token ${this.#id} ${what}, though entry ${this.#revoked?.index} has revoked it`;
    this.#world.suite.report("Revoked Means Revoked", message);
  }
}

/** The command that creates a token with the role `writer`. */
export function puttingToken(id: string, label: string): Command {
  const record = {
    kind: "token",
    ...{ name: id, label, hash: HASH, roles: ["writer"] },
    ...{ isInvitation: false, createdAtMs: 0, expiresAtMs: 0, usedAtMs: 0 },
  } as const;
  return { kind: "put-auth-record", record };
}

/** A client of this process that has a token of {@link puttingToken}. */
export function callerWith(id: string, process: NodeProcess): CheckedCaller {
  const credential = { principal: { kind: "token", id }, tokenHash: HASH } as const;
  return new CheckedCaller(process.member.access, credential, () => {});
}

/** Undefined unless the write was acknowledged. */
export function asRoot(process: NodeProcess, command: Command): Promise<WriteResult | undefined> {
  return process
    .call(timeoutMs, () => process.write(command, { timeoutMs }))
    .catch(() => undefined);
}
