import { readFile } from "node:fs/promises";
// biome-ignore lint/correctness/noUndeclaredDependencies: a checkout has it without a manifest here
import { createClient, nodeTransport } from "@caucus/client";

const { CAUCUS_CA_FILE, CAUCUS_ENDPOINT, CAUCUS_TOKEN_FILE } = process.env;

const client = createClient({
  endpoints: [CAUCUS_ENDPOINT],
  transport: nodeTransport({ ca: await readFile(CAUCUS_CA_FILE) }),
  // Called again when the token is refused, so the file can be replaced at any time.
  token: () => readFile(CAUCUS_TOKEN_FILE, "utf8"),
});

await client.write("greeting", "hello from node");
process.stdout.write(`${(await client.get("greeting")).value}\n`);
