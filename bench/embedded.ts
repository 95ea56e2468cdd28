// Measures the duration of `open` from the keelson/embedded bundle, and the CPU time that it costs the application and
// the member. Each round runs in a new process and includes the import. The first round, which fills Node's compile
// cache, has its own row. Requires Linux.
// Usage: node bench/embedded.ts [rounds, default 11]

import { execFileSync } from "node:child_process";
import os from "node:os";
import path from "node:path";
import { open } from "../src/embedded/index.ts";
import { formatTable } from "../src/platform/terminal/index.ts";
import { ROOT } from "../test/support/repository.ts";
import { temporaryDirectory } from "../test/support/temporary-directory.ts";
import { bundlePackage } from "./bundles.ts";

const rounds = Number(process.argv[2] ?? 11);
if (!Number.isInteger(rounds) || rounds < 1) {
  process.stderr.write(`embedded: "${process.argv[2]}" is not a number of rounds\n`);
  process.exit(2);
}

/** Prints the columns as JSON. In /proc/PID/stat, fields 14 and 15 are the CPU time in hundredths of a second. */
const PROGRAM = `
  const read = (file) => process.getBuiltinModule("fs").readFileSync(file, "utf8");
  const beganMs = performance.now();
  const beganCpu = process.cpuUsage();
  const { open } = await import("keelson/embedded");
  const db = await open({ dir: process.argv[1], shared: process.argv[2] === "true" });
  const openedMs = performance.now();
  const { user, system } = process.cpuUsage(beganCpu);
  const member = parseInt(read(process.argv[1] + "/member/lock"));
  const ticks = read("/proc/" + member + "/stat").split(") ")[1].split(" ").slice(11, 13);
  await db.put("key", "value");
  const stoppingMs = performance.now();
  await db.stop();
  const memberMs = 10 * (Number(ticks[0]) + Number(ticks[1]));
  console.log(JSON.stringify([openedMs - beganMs, (user + system) / 1000, memberMs, performance.now() - stoppingMs]));`;

bundlePackage();
const folder = temporaryDirectory();
const env = { ...process.env, NODE_COMPILE_CACHE: undefined, XDG_CACHE_HOME: path.join(folder, "cache") };

function measure(dir: string, { shared = false } = {}): number[] {
  const words = ["--input-type=module", "-e", PROGRAM, path.join(folder, dir), `${shared}`];
  return JSON.parse(execFileSync(process.execPath, words, { cwd: ROOT, env, encoding: "utf8" }));
}

/** Each column's median and maximum. */
function summary(samples: readonly number[][]): string[] {
  return (samples[0] ?? []).map((_, column) => {
    const sorted = samples.map((sample) => Math.round(sample[column] ?? 0)).sort((a, b) => a - b);
    return `${sorted[sorted.length >> 1]} (${sorted.at(-1)})`;
  });
}

const rows: string[][] = [];
const directories = Array.from({ length: rounds }, (_, round) => `data-${round}`);
rows.push(["without the compile cache", ...summary([measure("first")])]);
rows.push(["new directory", ...summary(directories.map((dir) => measure(dir)))]);
rows.push(["existing directory", ...summary(directories.map((dir) => measure(dir)))]);
rows.push(["shared, starting the member", ...summary(directories.map((dir) => measure(dir, { shared: true })))]);
await using _running = await open({ dir: path.join(folder, "first"), shared: true });
const attaching = summary(directories.map(() => measure("first", { shared: true })));
rows.push(["shared, attaching to a running member", ...attaching.with(2, "-")]); // the member's CPU time counts from its start
const table = formatTable({ head: ["median (maximum), ms", "open", "program's CPU", "member's CPU", "stop"], rows });
console.log(`${os.cpus()[0]?.model}, Node ${process.versions.node}, ${rounds} rounds\n${table}`);
