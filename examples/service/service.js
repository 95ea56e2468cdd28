// One instance of an HTTP service. Each instance embeds a cluster member. start.js runs three instances.
import { once } from "node:events";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { op } from "keelson";
import { open } from "keelson/embedded";

const { NAME: name, PORT: port, DATA_DIR: dir, CLUSTER: cluster } = process.env;
const REPORT_PERIOD_MS = 2000;

await using db = await open({ dir, name, cluster: JSON.parse(cluster) });
await db.ready(); // waits for the other instances

// Live configuration: a local map that mirrors the keys under "config/". Reading it sends no request.
await using config = await db.live("config/");
config.onChange((keys) => console.log(`config changed: ${keys.join(", ")}`));

await using server = createServer((request, response) => {
  respond(request, response).catch((error) => response.writeHead(503).end(`${error.message}\n`));
});
await once(server.listen(port, "127.0.0.1"), "listening");

const shutdown = new AbortController();
for (const event of ["SIGINT", "SIGTERM"]) process.on(event, () => shutdown.abort());
const signal = AbortSignal.any([shutdown.signal, db.failed, config.failed]);
console.log(`listening on http://127.0.0.1:${port}`);

await Promise.all([scheduleReports(), db.elect("leader", lead, { ttlSeconds: 3, signal })].map(untilShutdown));

/** A cron job. Every instance runs the timer, and the first to claim a period runs the job. */
async function scheduleReports() {
  for (;;) {
    const due = new Date((Math.floor(Date.now() / REPORT_PERIOD_MS) + 1) * REPORT_PERIOD_MS).toISOString();
    await sleep(Date.parse(due) - Date.now(), undefined, { signal });
    await db.once(`reports/${due}`, () => console.log(`sends the report of ${due}`), { signal }).catch(logFailure);
  }
}

/** Runs on the leader. A paused leader may resume after it was replaced, so each write is conditional on `held`. */
async function lead({ signal, held, revision }) {
  console.log("leads");
  for (;;) {
    const heartbeat = op.put("heartbeat", JSON.stringify({ leader: name, revision }));
    await db.txn().when(held).do(heartbeat).commit().catch(logFailure);
    await sleep(500, undefined, { signal });
  }
}

async function respond(request, response) {
  if (request.method === "PUT" && request.url.startsWith("/config/")) {
    await db.put(request.url.slice(1), await text(request));
    response.writeHead(204).end();
  } else if (request.method === "GET" && request.url === "/") {
    response.end(`${config.get("greeting") ?? "Hello"} from ${name}\n`);
  } else if (request.method === "GET" && request.url === "/heartbeat") {
    response.end(`${(await db.getKey("heartbeat"))?.text ?? "null"}\n`);
  } else {
    response.writeHead(404).end();
  }
}

function logFailure(error) {
  if (!shutdown.signal.aborted) console.log(`a background job failed: ${error.message}`);
}

/** Ignores the rejection that a shutdown causes. Any other error terminates the process. */
async function untilShutdown(task) {
  try {
    await task;
  } catch (error) {
    if (!shutdown.signal.aborted) throw error;
  }
}
