import assert from "node:assert/strict";
import { test } from "node:test";
import { pasteable } from "./pasteable.ts";
import { Repository } from "./repository.ts";

function problems(block: string, language = "sh"): string[] {
  const page = `# One\n\n\`\`\`${language}\n${block}\n\`\`\`\n`;
  return pasteable(Repository.of({ "page.md": page })).map(
    ({ line, message }) => `${line}: ${message}`,
  );
}

const wrong: readonly (readonly [command: string, says: RegExp])[] = [
  ["npm start  # runs three nodes", /no comments/],
  ["# the node's log", /no comments/],
  ["$ npm start", /a prompt/],
  ["caucus status $ADMIN", /splits/],
  ['id="$(caucus status $ADMIN)"', /splits/],
  ["curl http://127.0.0.1/api/kv?prefix=a", /matches no file/],
  ["caucus auth role set agents register=*", /matches no file/],
  ["jq .nodes[0]", /matches no file/],
  ["caucus kv get =a", /=word/],
  ["caucus auth token revoke <id>", /placeholder/],
  ["read -r -p Name name", /other options/],
  ["nodes=(a b)", /arrays/],
  ["set -eu", /close the terminal/],
  ["path=a", /a meaning in zsh/],
  ['echo "$status"', /a meaning in zsh/],
  ["for path in a b; do ls; done", /a meaning in zsh/],
  ['caucus kv put a "hello!world"', /history/],
  ['docker run "$image:latest"', /in braces/],
  ["echo 'a\\nb'", /printf/],
];

for (const [command, says] of wrong) {
  test(`${command} can't be pasted`, () => {
    const found = problems(`ls\n${command}`);
    assert.equal(found.length, 1, found.join("; "));
    assert.match(found[0] ?? "", /^5: /);
    assert.match(found[0] ?? "", says);
  });
}

test("an open quote, a transcript and a block in a list are found", () => {
  assert.match(problems("echo it's").join(), /^3: .*never closed/);
  assert.match(problems("$ ls\nfile", "console").join(), /^3: .*block of sh/);
  const page = "# One\n\n1. Run:\n\n   ```bash\n   ls # all\n   ```\n";
  assert.equal(pasteable(Repository.of({ "page.md": page }))[0]?.line, 6);
});

test("what both shells read alike is fine", () => {
  const commands = [
    `curl 'http://a/?b=[1]#c!' "$node/kv?a=$lease" http://a/#b $node/leases/$lease \\`,
    `  -d '{\n  "a": [1] # b\n}' "$host:8080" "\\"*\\""`,
    `token="$(curl "a?b" | sed 's/.*"a"/\\1/')"`,
    "npm install ./caucus-*.tgz",
    'if [ "$a" = b ]; then ! caucus status; echo $?; fi',
    "caucus kv revert $(cat prefixes) --path=a < in > out",
    "while IFS= read -r line; do source <(ls); done",
  ];
  assert.deepEqual(problems(commands.join("\n")), []);
});

test("scripts and other languages may have comments", () => {
  for (const language of ["sh script", "toml", ""])
    assert.deepEqual(problems("set -e # a comment", language), []);
});
