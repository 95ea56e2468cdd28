// The measurements of docs/evidence/performance.md.
import { readFileSync } from "node:fs";
import path from "node:path";
import { redisVersion } from "../../bench/locks/servers.ts";
import type { Compared } from "../../bench/peer/report.ts";
import type { JsonReport } from "../../src/course/report/index.ts";
import { temporaryDirectory } from "../../test/support/temporary-directory.ts";
import { type CommandOptions, type Part, type Parts, programPart, Refusal, runCommand } from "./part.ts";

/** A run of `npm run bench`. */
export interface Compare {
  readonly command: string;
  readonly peer: string;
  readonly figures: readonly Compared[];
}

/** The table that a benchmark printed. */
export interface Tabulated {
  readonly command: string;
  readonly head: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

export interface PerformanceResults {
  readonly etcd: Compare;
  readonly "etcd-tls": Compare;
  readonly floor: Compare;
  readonly nats: Compare;
  readonly redlock: Tabulated & { readonly redis: string };
  readonly embedded: Tabulated;
  readonly calls: Tabulated;
  readonly logins: Tabulated;
  readonly million: Tabulated;
  readonly quota: Tabulated;
  readonly deletion: Tabulated;
  readonly expiry: Tabulated;
  readonly bystanders: Tabulated;
  readonly simulator: Tabulated;
  readonly testing: Tabulated;
  readonly checker: Tabulated;
  readonly course: { readonly command: string; readonly summary: JsonReport["summary"] };
}

export const PERFORMANCE_PARTS: Parts<PerformanceResults> = {
  etcd: comparison(25, "--peer etcd", { trialFlags: "--keys 1000" }),
  "etcd-tls": comparison(15, "--peer etcd --tls --keys 0"),
  floor: comparison(1, "--peer floor"),
  nats: comparison(2, "--peer nats"),
  redlock: programPart({
    minutes: 5,
    command: "npm run bench:locks",
    size: { real: "", tiny: "-- --rounds 1 --only pause" },
    run: async (command) => ({ ...(await tableFrom(command)), redis: redisVersion() }),
  }),
  embedded: embedded(1, "bench/embedded.ts", { real: "11", tiny: "1" }),
  calls: embedded(2, "bench/embedded-calls/main.ts", { real: "--calls 1000", tiny: "--calls 8" }),
  logins: embedded(4, "bench/login-store.ts", { real: "100000", tiny: "100" }),
  million: fullStore(6, "--keys 1000000 --sides keelson,etcd"),
  quota: fullStore(20, "--sides keelson"),
  deletion: largeDeletion("node bench/large-deletion.ts"),
  expiry: largeDeletion("node bench/large-deletion.ts --only ttl"),
  bystanders: programPart({
    minutes: 2,
    command: "node bench/bystanders.ts",
    size: { real: "0.5 1", tiny: "0.01 0.01" },
    run: tableFrom,
  }),
  simulator: programPart({
    minutes: 2,
    command: "node bench/simulator.ts",
    size: { real: "60 10", tiny: "1 1" },
    run: tableFrom,
  }),
  testing: programPart({
    minutes: 5,
    command: "node bench/testing.ts",
    size: { real: "1000", tiny: "10" },
    run: tableFrom,
  }),
  checker: programPart({
    minutes: 1,
    command: "node bench/checker.ts",
    size: { real: "7", tiny: "1" },
    run: tableFrom,
  }),
  course: programPart({
    minutes: 12,
    command: "bin/keelson course",
    size: { real: "all --seed 1", tiny: "simple-1 --seed 1" },
    run: runCourse,
    hasFailed: ({ summary }) => summary.some(({ passes, runs }) => passes < runs),
  }),
};

function comparison(minutes: number, flags: string, { trialFlags = "" } = {}): Part<Compare> {
  return programPart({
    minutes,
    command: `npm run bench -- ${flags}`,
    size: { real: "--rounds 5 --seconds 2", tiny: `--rounds 1 --seconds 0.05 ${trialFlags}` },
    async run(command) {
      const file = path.join(temporaryDirectory(), "figures.json");
      await runCommand(command, { extraWords: ["--json", file] });
      const { peer, figures }: Compare = JSON.parse(readFileSync(file, "utf8"));
      return { command, peer, figures };
    },
  });
}

function embedded(minutes: number, file: string, size: Record<"real" | "tiny", string>): Part<Tabulated> {
  return programPart({
    minutes,
    command: `node ${file}`,
    size,
    async run(command) {
      await runCommand("node scripts/bundle/main.mjs");
      return tableFrom(command);
    },
  });
}

function fullStore(minutes: number, real: string): Part<Tabulated> {
  const size = { real, tiny: "--keys 1000 --sides keelson" };
  return programPart({ minutes, command: "node bench/full-store.ts", size, run: tableFrom });
}

function largeDeletion(program: string): Part<Tabulated> {
  return programPart({
    minutes: 5,
    command: program,
    size: { real: "--keys 1000000", tiny: "--keys 500" },
    run: (command) => tableFrom(command, { verdict: /^done$/m }),
  });
}

async function runCourse(command: string): Promise<PerformanceResults["course"]> {
  const directory = temporaryDirectory();
  const file = path.join(directory, "course.json");
  await runCommand(command, {
    extraWords: ["--out", directory, "--report", `json=${file}`],
    verdict: /\S/, // a run without a verdict writes no report
  });
  const { summary }: JsonReport = JSON.parse(readFileSync(file, "utf8"));
  return { command, summary };
}

/** Runs a benchmark that prints one table, in Markdown or in a frame. */
async function tableFrom(command: string, options?: CommandOptions): Promise<Tabulated> {
  const { stdout } = await runCommand(command, options);
  const lines = stdout.split("\n").filter((line) => /^[|│] /.test(line));
  const [head, ...rows] = lines.map((line) =>
    line
      .split(/[|│]/)
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
  if (head === undefined || rows.length === 0) throw new Refusal(`\`${command}\` printed no table:\n${stdout}`);
  return { command, head, rows };
}
