// The measurements of docs/performance.md.
import { readFileSync } from "node:fs";
import path from "node:path";
import { redisVersion } from "../../bench/locks/servers.ts";
import type { Compared } from "../../bench/peer/report.ts";
import type { JsonReport } from "../../src/course/report/index.ts";
import { temporaryDirectory } from "../../test/support/temporary-directory.ts";
import { type CommandOptions, type Part, type Parts, Refusal, runCommand } from "./part.ts";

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
  readonly deletion: Tabulated;
  readonly simulator: Tabulated;
  readonly testing: Tabulated;
  readonly checker: Tabulated;
  readonly course: { readonly command: string; readonly summary: JsonReport["summary"] };
}

export const PERFORMANCE_PARTS: Parts<PerformanceResults> = {
  etcd: comparison(20, "--peer etcd", ["", "--keys 1000"]),
  "etcd-tls": comparison(15, "--peer etcd --tls --keys 0"),
  floor: comparison(1, "--peer floor"),
  nats: comparison(2, "--peer nats"),
  redlock: {
    minutes: 4,
    measure: async ({ scale }) => ({
      ...(await tableFrom(scale("npm run bench:locks", "npm run bench:locks -- --rounds 1 --only pause"))),
      redis: redisVersion(),
    }),
  },
  embedded: {
    minutes: 1,
    async measure({ scale }) {
      await runCommand("node scripts/bundle/main.mjs");
      return tableFrom(`node bench/embedded.ts ${scale(11, 1)}`);
    },
  },
  deletion: {
    minutes: 5,
    measure: ({ scale }) =>
      tableFrom(`node bench/large-deletion.ts --keys ${scale(1_000_000, 500)}`, { verdict: /^done$/m }),
  },
  simulator: { minutes: 2, measure: ({ scale }) => tableFrom(`node bench/simulator.ts ${scale("60 10", "1 1")}`) },
  testing: { minutes: 5, measure: ({ scale }) => tableFrom(`node bench/testing.ts ${scale(1000, 10)}`) },
  checker: { minutes: 1, measure: ({ scale }) => tableFrom(`node bench/checker.ts ${scale(7, 1)}`) },
  course: {
    minutes: 35,
    async measure({ scale }) {
      const directory = temporaryDirectory();
      const file = path.join(directory, "course.json");
      const { command } = await runCommand(`bin/keelson course ${scale("all --repeat 3", "simple-1")} --seed 1`, {
        files: ["--out", directory, "--report", `json=${file}`],
        verdict: /\S/, // a run without a verdict writes no report
      });
      const { summary }: JsonReport = JSON.parse(readFileSync(file, "utf8"));
      return { command, summary };
    },
    hasFailed: ({ summary }) => summary.some(({ passes, runs }) => passes < runs),
  },
};

function comparison(minutes: number, flags: string, [real, tiny] = ["", ""]): Part<Compare> {
  return {
    minutes,
    async measure({ scale }) {
      const file = path.join(temporaryDirectory(), "figures.json");
      const size = scale(`--rounds 5 --seconds 2 ${real}`, `--rounds 1 --seconds 0.05 ${tiny}`).trim();
      const { command } = await runCommand(`npm run bench -- ${flags} ${size}`, { files: ["--json", file] });
      const { peer, figures }: Compare = JSON.parse(readFileSync(file, "utf8"));
      return { command, peer, figures };
    },
  };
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
