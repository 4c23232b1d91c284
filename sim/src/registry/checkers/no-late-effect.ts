/** K123: a node's claim or report takes no effect after a later one has. */
import type { RegistryCommand } from "@caucus/kv";
import type { Report } from "../../kernel/violation.ts";
import { NAMESAKE } from "../registry-world.ts";

export class NoLateEffect {
  readonly #report: Report;
  readonly #latest = new Map<string, number>();
  /** The version of each node that a namesake has taken over. */
  readonly #lostAt = new Map<string, number>();

  constructor(report: Report) {
    this.#report = report;
  }

  /** `isChanged` tells whether the command has changed this instance. Sessions count the lives of a machine. */
  executed(command: RegistryCommand, isChanged: (node: string, id: string) => boolean): void {
    if (command.kind === "claim-node") this.#claimed(command.definition, command.ifVersion);
    // A name that no node has is free for any process.
    if (command.kind === "remove-node") this.#latest.delete(command.node);
    if (command.kind === "restore-node") this.#claimed(command.definition, 0);
    if (command.kind !== "report-checks") return;
    for (const { id, ifIndex } of command.reports) {
      if (isChanged(command.node, id)) this.#note(`${command.node}/${id}`, ifIndex);
    }
  }

  /** A process may claim its name a second time, but only from a namesake whose claim it has seen. */
  #claimed({ name, session }: { name: string; session: string }, ifVersion: number): void {
    if (session.startsWith(NAMESAKE)) {
      this.#lostAt.set(name, ifVersion);
      return;
    }
    const isBack = ifVersion > (this.#lostAt.get(name) ?? ifVersion);
    this.#lostAt.delete(name);
    if (!isBack || Number(session) !== this.#latest.get(name)) this.#note(name, Number(session));
  }

  #note(subject: string, number: number): void {
    const latest = this.#latest.get(subject) ?? 0;
    if (number <= latest)
      this.#report(
        `a write about ${subject} as of ${number} took effect after one as of ${latest}`,
      );
    this.#latest.set(subject, number);
  }
}
