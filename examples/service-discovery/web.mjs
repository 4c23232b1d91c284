/** web.mjs NAME PORT: answers with its name. A POST to /fail or /recover changes what /health says. */
import { createServer } from "node:http";

const [name, port] = process.argv.slice(2);
let isHealthy = true;

createServer(({ method, url }, answer) => {
  if (method === "POST") isHealthy = url !== "/fail";
  answer.writeHead(url === "/health" && !isHealthy ? 503 : 200).end(`${name}\n`);
}).listen(Number(port), "127.0.0.1");
