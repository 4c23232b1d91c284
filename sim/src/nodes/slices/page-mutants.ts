/** Bugs planted in the pages from which a node answers lists and counts. */
import { type Mutant, mutant, patchesOf } from "../../kernel/mutant.ts";

const node = patchesOf("node");

const PAGES = "pages/key-pages";

export const PAGE_MUTANTS: readonly Mutant[] = [
  mutant("pages: a change is not noted", node(PAGES, "this.#table.note(change);", "")),
  mutant(
    "pages: an open deletion keeps them",
    node(PAGES, "deletion.revision !== this.#deletion", "false"),
  ),
  mutant("pages: older rows miss the later changes", node(PAGES, "this.#recent.push(change);", "")),
  mutant(
    "pages: rows from before the recent changes are kept",
    node(PAGES, "|| revision < this.#recentSince", ""),
  ),
  mutant(
    "pages: they answer for a revision before their own",
    node(PAGES, "revision < page.since", "false"),
  ),
  mutant(
    "pages: a later change is not undone",
    node("pages/page", "Math.min(revision, this.revision)", "this.revision"),
  ),
  mutant(
    "pages: a count misses new keys",
    node("pages/page", "growthOf(this.changes, this.revision, span)", "0"),
  ),
  mutant(
    "pages: a count of the past ignores the recent changes",
    node(PAGES, "growthOf(this.#recent, revision, span)", "0"),
  ),
  mutant("pages: a list ends where they do", node(PAGES, "stored && isFull(nextBytes)", "stored")),
];
