// A worker for soak.ts. Each request stores its path under a lock, and all workers race for ten ticks per second.
import { appendFileSync } from "node:fs";
import { createServer } from "node:http";
import { open } from "keelson/embedded";

const db = await open({ dir: "data", shared: true });
db.failed.addEventListener("abort", () => {
  appendFileSync("failures", `${db.failed.reason.message}\n`);
  process.exit(1);
});

const server = createServer(async ({ url }, response) => {
  appendFileSync("received", `${url}\n`);
  try {
    await db.lock(`lock/${url.at(-1)}`, () => db.put(url, ""));
    response.end("stored");
  } catch (error) {
    response.end(error.name);
  }
}).listen(Number(process.env.PORT), "127.0.0.1", () => {
  appendFileSync(`listens-${process.pid}`, "");
  process.send("ready");
});

const ticks = setInterval(() => {
  const tick = Math.floor(Date.now() / 100);
  db.once(`tick/${tick}`, () => appendFileSync("ticks", `${tick}\n`)).catch(() => undefined); // cancelled by `stop`
}, 100);

process.once("SIGINT", () => {
  clearInterval(ticks);
  server.close(() => db.stop().then(() => process.exit(0)));
});
