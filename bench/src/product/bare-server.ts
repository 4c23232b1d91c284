/** A process that answers with Fastify and nothing else. Its parent sends it a certificate, or null. */
import { once } from "node:events";
import { fastify } from "fastify";

const [{ https }] = await once(process, "message");
const app = fastify({ https });
for (const path of ["/api/read/:key", "/api/consistent_read/:key"]) {
  app.get(path, async () => ({ value: "v".repeat(200) }));
}
app.post("/api/write", async () => ({ success: true, revision: 1, index: 1, term: 1 }));
const url = await app.listen({ host: "127.0.0.1", port: 0 });
process.send?.(Number(new URL(url).port));
process.on("disconnect", () => process.exit());
