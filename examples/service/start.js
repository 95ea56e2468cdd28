// Runs three instances of service.js on 127.0.0.1, and restarts any that exits, as systemd or Kubernetes would.
//
//   node start.js [--ports 8010,8020,8030] [--data-dir DIRECTORY]
//
// Each instance serves HTTP on its port, and its member uses the next port. Without --data-dir, the data is deleted
// on exit.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";

const SERVICE = path.join(import.meta.dirname, "service.js");
const RESTART_DELAY_MS = 2000;

const { values: flags } = parseArgs({
  options: { ports: { type: "string", default: "8010,8020,8030" }, "data-dir": { type: "string" } },
});
if (!/^\d+,\d+,\d+$/.test(flags.ports)) {
  console.error(`--ports ${flags.ports}: expected three ports, such as 8010,8020,8030`);
  process.exit(2);
}

const dataDir = flags["data-dir"] ?? mkdtempSync(path.join(tmpdir(), "keelson-service-"));
const copies = flags.ports.split(",").map((port, index) => ({ name: "abc"[index], port: Number(port) }));
const cluster = Object.fromEntries(copies.map(({ name, port }) => [name, `127.0.0.1:${port + 1}`]));
const started = new Set();

let isStopping = false;
for (const event of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(event, stop);

await Promise.all(copies.map(supervise));
if (flags["data-dir"] === undefined) rmSync(dataDir, { recursive: true, force: true, maxRetries: 5 });

async function supervise(copy) {
  while (!isStopping) {
    const cause = await run(copy);
    if (isStopping) return;
    if (!started.has(copy)) {
      console.error(`${copy.name} cannot start (${cause}). If a port is in use, choose others with --ports`);
      process.exitCode = 1;
      return stop();
    }
    console.log(`${copy.name} exited (${cause}), and restarts in ${RESTART_DELAY_MS / 1000} s`);
    await sleep(RESTART_DELAY_MS);
  }
}

/** Runs an instance until it exits, and prefixes its output with its name. */
async function run(copy) {
  const { name, port } = copy;
  const settings = { NAME: name, PORT: port, DATA_DIR: path.join(dataDir, name), CLUSTER: JSON.stringify(cluster) };
  copy.process = spawn(process.execPath, [SERVICE], { env: { ...process.env, ...settings } });
  console.log(`${name} is process ${copy.process.pid}`);
  for (const input of [copy.process.stdout, copy.process.stderr]) {
    createInterface({ input }).on("line", (line) => {
      if (isStopping && line.includes(" WARN ")) return; // the members report each other's exit
      console.log(`${name} | ${line}`);
      if (line.startsWith("listening") && !started.has(copy) && started.add(copy).size === copies.length) printHints();
    });
  }
  const [status, signal] = await once(copy.process, "close");
  return signal ?? `status ${status}`;
}

function stop() {
  isStopping = true;
  for (const copy of copies) copy.process.kill("SIGTERM");
}

function printHints() {
  const [a, b, c] = copies.map(({ port }) => `127.0.0.1:${port}`);
  console.log(`
Try these in another terminal. Ctrl-C stops everything.

  curl -X PUT -d Ahoy ${a}/config/greeting   # change the configuration at a
  curl ${b}                                  # b has it
  curl ${c}/heartbeat                        # which instance is the leader?
  kill -9 PROCESS                                      # kill that one: another leads, and no report is sent twice
`);
}
