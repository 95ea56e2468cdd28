// `npm run seeds`: runs `keelson simulate --minutes` for each simulated system, and reports the overall result.
import path from "node:path";
import { parseArgs } from "node:util";
import { messageOf } from "../../src/base/index.ts";
import { parseReport } from "../../src/lab/campaign/report.ts";
import { SYSTEM_NAMES } from "../../src/lab/systems/index.ts";
import { abortOnSignals, parseCount, parseMinutes } from "./command-line.ts";
import { isRefusal, Refusal, runCommand } from "./part.ts";

const REPORTS = path.join("runs", "seeds");

const HELP = `Usage: npm run seeds -- [SYSTEM...] --minutes N [--jobs N]

Runs fresh seeds of the working tree. Each system begins at a random seed below one billion.
A failing seed prints the command that repeats it. The reports are in ${REPORTS}.

  SYSTEM       ${SYSTEM_NAMES.join(", ")} (default: all)
  --minutes N  the time for all systems together; each gets an equal share
  --jobs N     worker processes (default: all cores)

Exit status: 0 no failures, 1 a seed failed or a system ran none, 2 invalid flags, 130 interrupted`;

interface Plan {
  readonly systems: readonly string[];
  readonly minutesEach: number;
  readonly jobs: number | undefined;
}

interface Verdict {
  readonly hasPassed: boolean;
  readonly text: string;
}

/** Runs the command with the arguments of this process, and resolves with its exit status. */
export async function runFreshSeeds(): Promise<number> {
  let plan: Plan | "help";
  try {
    plan = parsePlan();
  } catch (error) {
    console.error(`seeds: ${messageOf(error)}`);
    return 2;
  }
  if (plan !== "help") return runSystems(plan);
  console.log(HELP);
  return 0;
}

function parsePlan(): Plan | "help" {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: { minutes: { type: "string" }, jobs: { type: "string" }, help: { type: "boolean" } },
  });
  if (values.help) return "help";
  const unknown = positionals.find((name) => !SYSTEM_NAMES.includes(name));
  if (unknown !== undefined) throw new Refusal(`no system is named ${unknown}; choose from ${SYSTEM_NAMES.join(", ")}`);
  if (values.minutes === undefined) throw new Refusal("--minutes is missing; try npm run seeds -- --minutes 10");
  const systems = positionals.length === 0 ? SYSTEM_NAMES : [...new Set(positionals)];
  return {
    systems,
    minutesEach: parseMinutes(values.minutes) / systems.length,
    jobs: parseCount("--jobs", values.jobs),
  };
}

/** A system that fails doesn't stop the others, because the command may run unattended. */
async function runSystems(plan: Plan): Promise<number> {
  const interrupted = abortOnSignals();
  const startedAt = new Date().toISOString().replaceAll(":", "-");
  const verdicts = new Map<string, Verdict>();
  for (const system of plan.systems) {
    if (interrupted.aborted) break;
    const report = path.join(REPORTS, `${startedAt}-${system}.json`);
    verdicts.set(system, await runSystem(plan, { system, report, interrupted }));
  }
  for (const [system, { text }] of verdicts) console.log(`${system}: ${text}`);
  if (interrupted.aborted) return 130;
  return [...verdicts.values()].every(({ hasPassed }) => hasPassed) ? 0 : 1;
}

async function runSystem(
  { minutesEach, jobs }: Plan,
  { system, report, interrupted }: { system: string; report: string; interrupted: AbortSignal },
): Promise<Verdict> {
  const workers = jobs === undefined ? "" : ` --jobs ${jobs}`;
  try {
    const command = `node src/cli/main.ts simulate --system ${system} --minutes ${minutesEach}${workers}`;
    const { stdout } = await runCommand(command, {
      extraWords: ["--report", path.resolve(report)],
      verdict: / runs, /,
      signal: interrupted,
    });
    console.log(stdout);
    return stdout === "" ? { hasPassed: false, text: "interrupted before its first seed" } : judge(report);
  } catch (error) {
    if (!isRefusal(error)) throw error;
    return { hasPassed: false, text: `NO RESULT: ${error.message}` };
  }
}

function judge(report: string): Verdict {
  const { seeds, totals } = parseReport(report);
  const [first] = seeds;
  if (first === undefined) return { hasPassed: false, text: "NO SEED RAN; increase --minutes" };
  const ran = `${totals.runs} seeds from ${first.from} on`;
  if (totals.failing === 0) return { hasPassed: true, text: `${ran}, none failed` };
  return { hasPassed: false, text: `${ran}, ${totals.failing} FAILED; see ${report}` };
}
