/** A process that answers reads with Fastify and nothing else. Its parent sends it a certificate, or null. */
import { once } from "node:events";
import { fastify } from "fastify";

const [{ https }] = await once(process, "message");
const app = fastify({ https });
app.get("/api/read/:key", async () => ({ value: "v".repeat(200) }));
const url = await app.listen({ host: "127.0.0.1", port: 0 });
process.send?.(Number(new URL(url).port));
process.on("disconnect", () => process.exit());
