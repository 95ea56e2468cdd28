// Measures the CPU time of sequential calls, in the application and in the server. Compares an embedded member with
// Redis, which syncs every write, and with a baseline of two Node processes that only pass bytes over a Unix socket and
// sync them. Requires Linux.
// Usage: node bench/embedded-calls/main.ts [--calls 1000] [--beside RELEASE]

import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import path from "node:path";
import { parseArgs } from "node:util";
import { RELEASES } from "../../test/releases/releases.ts";
import { ROOT } from "../../test/support/repository.ts";
import { temporaryDirectory } from "../../test/support/temporary-directory.ts";
import { bundlePackage } from "../bundles.ts";
import { redisVersion } from "../locks/servers.ts";
import { threadMicroseconds } from "../peer/usage.ts";
import { buildPreviousRelease } from "../previous-release.ts";
import type { Order } from "./program.ts";

/** The products alternate this many times per row, so that a change in the machine's load affects all of them. */
const TURNS = 4;

interface Side extends AsyncDisposable {
  readonly name: string;
  /** The process IDs of the application and its server. */
  readonly pids: readonly number[];
  run(order: Order): Promise<void>;
}

const { values } = parseArgs({ options: { calls: { type: "string", default: "1000" }, beside: { type: "string" } } });
const calls = Number(values.calls);
const release = RELEASES.find((one) => one === values.beside);
if (!Number.isInteger(calls / TURNS) || calls <= 0) fail(`--calls ${values.calls}: must be a multiple of ${TURNS}`);
if (release !== values.beside) fail(`--beside ${values.beside}: must be one of ${RELEASES.join(", ")}`);

bundlePackage();
await using stack = new AsyncDisposableStack();
const sides = [stack.use(await start("keelson", ["keelson", ROOT]))];
if (release !== undefined) sides.push(stack.use(await start(release, ["keelson", buildPreviousRelease(release)])));
sides.push(stack.use(await start("baseline", ["floor"])), stack.use(await start(`Redis ${redisVersion()}`, ["redis"])));

console.log(`| CPU per call (application + server), µs | ${sides.map(({ name }) => name).join(" | ")} |`);
console.log(`|---|${"---:|".repeat(sides.length)}`);
await printRow("put, just after startup", { method: "put", count: calls });
await printRow("get, just after startup", { method: "get", count: calls });
for (const side of sides) {
  await side.run({ method: "put", count: 20 * calls });
  await side.run({ method: "get", count: 30 * calls });
}
await printRow("put, after warm-up", { method: "put", count: 8 * calls });
await printRow("get, after warm-up", { method: "get", count: 16 * calls });

async function printRow(name: string, { method, count }: Order): Promise<void> {
  const used = sides.map(({ pids }) => pids.map(() => 0));
  for (let turn = 0; turn < TURNS; turn++) {
    for (const [at, { pids, run }] of sides.entries()) {
      const before = pids.map(threadMicroseconds);
      await run({ method, count: count / TURNS });
      used[at] = pids.map((pid, own) => (used[at]?.[own] ?? 0) + threadMicroseconds(pid) - (before[own] ?? 0));
    }
  }
  const cells = used.map((parts) => parts.map((us) => Math.round(us / count)).join(" + "));
  console.log(`| ${name} | ${cells.join(" | ")} |`);
}

async function start(name: string, words: readonly string[]): Promise<Side> {
  const directory = temporaryDirectory();
  const env = { ...process.env, NODE_COMPILE_CACHE: undefined, XDG_CACHE_HOME: path.join(directory, "cache") };
  const program = fork(path.join(import.meta.dirname, "program.ts"), [directory, ...words], { env });
  const server = Number(await nextMessage(program));
  return {
    name,
    pids: [Number(program.pid), server],
    async run(order) {
      program.send(order);
      await nextMessage(program);
    },
    async [Symbol.asyncDispose]() {
      if (!program.connected) return;
      program.disconnect();
      await once(program, "exit");
    },
  };
}

function nextMessage(program: ChildProcess): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const exited = (status: unknown): void => reject(new Error(`a benchmark process exited with status ${status}`));
    program.once("exit", exited).once("message", (message) => {
      program.off("exit", exited);
      resolve(message);
    });
  });
}

function fail(message: string): never {
  process.stderr.write(`embedded-calls: ${message}\n`);
  process.exit(2);
}
