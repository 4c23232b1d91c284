import assert from "node:assert/strict";
import { test } from "node:test";
import { recipes } from "./recipes.ts";
import { Repository } from "./repository.ts";

function problems(block: string, path = "docs/operating/new.md"): string {
  return recipes(Repository.of({ [path]: `# One\n\n\`\`\`sh\n${block}\n\`\`\`\n` }))
    .map(({ line, message }) => `${line}: ${message}`)
    .join("\n");
}

test("a recipe that goes on after a failure is found", () => {
  for (const [block, says] of [
    ["etcdutl snapshot restore a \\\n  --data-dir b\nmv c d", /^4: .*join them with &&/],
    ["a &&\n  b\n\nc", /^4: .*join them/],
    ["a; b", /^4: .*join them/],
    ["(umask 077; a > b)\nc", /^4: .*join them/],
    ["A=$(a)\nb", /^4: .*join them/],
    ["a && A=1\nb", /^4: .*join them/],
    ["for a in b c; do\n  restart && wait\ndone", /^5: .*join them/],
    ["a | sort > b &&\n  c", /^4: .*pipefail/],
    ["export A=$(a) && b", /^4: .*assign first/],
  ] as const) {
    assert.match(problems(block), says, block);
    assert.doesNotMatch(problems(block), /\n/, block);
  }
});

test("a recipe that stops is fine, and so is any tour", () => {
  for (const block of [
    'A=1 B="$A 2"\nexport C=$A\numask 077\na &&\n  (umask 077; set -C; b > c) &&\n  { d && e; } > f',
    "a 'b\nc; d | e' \\\n  f",
    "a > 1.log &\nb > 2.log &",
    "for a in b c; do\n  restart || break\n  until ready; do sleep 1; done\ndone",
    "(set -o pipefail; a |\n  b) && c",
    'echo "$A" |\n  b && c | caucus import -',
  ])
    assert.equal(problems(block), "", block);
  assert.equal(problems("a\nb", "docs/tutorial.md"), "");
});
