import { ancestors } from "./ancestors.ts";
import { dependencyArrows } from "./arrows.ts";
import { bannedWords } from "./banned-words.ts";
import { contents } from "./contents.ts";
import { descriptions } from "./descriptions.ts";
import { docPaths } from "./doc-paths.ts";
import { fileNames } from "./file-names.ts";
import { invariants } from "./invariants.ts";
import { layers } from "./layers.ts";
import { manifests } from "./manifests.ts";
import { markdown } from "./markdown.ts";
import { pasteable } from "./pasteable.ts";
import { recipes } from "./recipes.ts";
import type { Rule } from "./repository.ts";

/** Every rule, with the name shown next to its problems. */
export const RULES: readonly (readonly [name: string, rule: Rule])[] = [
  ["arrows", dependencyArrows],
  ["layers", layers],
  ["banned-words", bannedWords],
  ["contents", contents],
  ["descriptions", descriptions],
  ["doc-paths", docPaths],
  ["file-names", fileNames],
  ["invariants", invariants],
  ["manifests", manifests],
  ["markdown", markdown],
  ["pasteable", pasteable],
  ["recipes", recipes],
  ["ancestors", ancestors],
];
