// The runs of docs/evidence/reliability.md.
import { existsSync, readFileSync } from "node:fs";
import os from "node:os";
import path from "node:path";
import { writeReportFile } from "../../src/lab/shards/index.ts";
import { bugsWrittenBlind, plantedBugs } from "../../test/mutations/catalogue/index.ts";
import { inParallel } from "../../test/mutations/hunt.ts";
import type { PlantedBug, System } from "../../test/mutations/planted-bug.ts";
import { runBlock } from "../../test/mutations/seed-block.ts";
import { etcdVersion } from "../../test/support/system-programs.ts";
import { whyNoHosts } from "../../test/torture/network/impairments.ts";
import { type Campaign, campaignPart } from "./campaign-part.ts";
import {
  type Part,
  type Parts,
  type Printed,
  type Program,
  programPart,
  Refusal,
  runCommand,
  type Sitting,
} from "./part.ts";

/** A planted bug, hunted from seed 1 up to its ceiling. */
export interface HuntedBug {
  readonly name: string;
  readonly system: string;
  readonly isBlind: boolean;
  /** The seeds that ran. */
  readonly seeds: number;
  /** The rule that found it. Absent: it survived. */
  readonly rule?: string;
}

export interface ReliabilityResults {
  readonly exhaustive: Printed;
  readonly differential: Printed & { readonly etcd: string };
  readonly kills: Printed;
  readonly network: Printed;
  readonly soak: Printed;
  readonly year: Printed;
  readonly pm2: Printed;
  readonly programs: Printed;
  readonly "bugs-core": readonly HuntedBug[];
  readonly "bugs-members": readonly HuntedBug[];
  readonly "bugs-full": readonly HuntedBug[];
  readonly "bugs-join": readonly HuntedBug[];
  readonly twice: Campaign;
  readonly core: Campaign;
  readonly join: Campaign;
  readonly full: Campaign;
  readonly members: Campaign;
}

const VIOLATIONS = /^violations: \d+$/m;

const hasFailed = (printed: Printed): boolean => printed.hasFailed;

/** The parts that can pause come last, so they use what is left of a sitting. */
export const RELIABILITY_PARTS: Parts<ReliabilityResults> = {
  exhaustive: programPart({
    minutes: 18,
    command: "bin/keelson simulate --exhaustive",
    size: { real: "", tiny: "timeouts=1,proposals=1,crashes=0" },
    run: (command) => runCommand(command, { verdict: / states, / }),
    hasFailed,
  }),
  differential: programPart<ReliabilityResults["differential"]>({
    minutes: 7,
    command: "node test/etcd/differential.ts",
    size: { real: "--seeds 1..1000", tiny: "--seeds 1..2" },
    async run(command) {
      const printed = await runCommand(command, { verdict: / \d+ differences$/m });
      return { ...printed, etcd: etcdVersion() };
    },
    hasFailed,
  }),
  kills: torturePart(9, { real: "--kills 100 --seed 7", tiny: "--kills 1 --clients 3 --seed 7" }),
  network: torturePart(13, {
    real: "--network-faults 108 --secure --clients 8 --seed 7",
    tiny: "--network-faults 1 --clients 3 --seed 7",
  }),
  soak: programPart({
    minutes: 17,
    command: "node test/torture/soak/soak.ts",
    size: { real: "--minutes 15 --programs 200 --seed 7", tiny: "--minutes 0.5 --programs 4 --seed 7" },
    run: (command) => runCommand(command, { verdict: VIOLATIONS }),
    hasFailed,
  }),
  year: torturePart(32, { real: "--year --minutes 30 --seed 7", tiny: "--year --minutes 1 --only wiped --seed 7" }),
  pm2: programPart({
    minutes: 8,
    command: "node test/embedded/pm2/main.ts",
    size: { real: "--seconds 300 --kills 50", tiny: "--seconds 1 --kills 1" },
    run: (command) => runCommand(command),
  }),
  programs: programPart({
    minutes: 10,
    command: "node test/testing/find-bugs.ts",
    size: { real: "--seeds 20 --corrected 200", tiny: "--seeds 1 --corrected 1 lost-job" },
    run: (command) => runCommand(command),
  }),
  "bugs-core": bugsPart("core", 2),
  "bugs-members": bugsPart("members", 20),
  "bugs-full": bugsPart("full", 10),
  "bugs-join": bugsPart("join", 17),
  twice: campaignPart("--system core --twice", { seeds: 1000, minutes: 1 }),
  core: campaignPart("--system core", { seeds: 20_000, minutes: 14 }),
  join: campaignPart("--system join", { seeds: 2000, minutes: 6 }),
  full: campaignPart("--system full", { seeds: 2000, minutes: 14 }),
  members: campaignPart("--system members", { seeds: 4000, minutes: 9 }),
};

/** Without hosts of their own, torture would fall back to loopback. */
function torturePart(minutes: number, size: Program<Printed>["size"]): Part<Printed> {
  return programPart({
    minutes,
    command: "npm run torture --",
    size,
    async run(command) {
      const reason = whyNoHosts();
      if (reason !== undefined) throw new Refusal(`torture on hosts of their own ${reason}`);
      return runCommand(command, { verdict: VIOLATIONS });
    },
    hasFailed,
  });
}

function bugsPart(system: System, minutes: number): Part<readonly HuntedBug[]> {
  const bugs = plantedBugs.filter((bug) => (bug.system ?? "core") === system);
  return {
    minutes,
    canPause: true,
    measure: (sitting) => huntBugs(sitting.scale(bugs, bugs.slice(0, 1)), sitting),
  };
}

/** When the time is up, the hunts that have begun run to their end. */
async function huntBugs(
  bugs: readonly PlantedBug[],
  { scale, timeUp, unfinished, jobs = os.availableParallelism() }: Sitting,
): Promise<readonly HuntedBug[] | undefined> {
  const file = path.join(unfinished, "bugs.json");
  const hunted: Record<string, HuntedBug> = existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : {};
  await inParallel(jobs, bugs, async (bug) => {
    const { name, system = "core", ceiling } = bug;
    if (timeUp.aborted || Object.hasOwn(hunted, name)) return;
    const { seeds, found } = await runBlock(bug, { from: 1, count: scale(ceiling, 2) });
    hunted[name] = { name, system, isBlind: bugsWrittenBlind.includes(bug), seeds, ...(found && { rule: found.rule }) };
    writeReportFile(file, hunted);
    const outcome = found === undefined ? `SURVIVED ${seeds} seeds` : `found by seed ${found.seed}: ${found.rule}`;
    console.error(`  ${name}: ${outcome}`);
  });
  const all = bugs.flatMap(({ name }) => hunted[name] ?? []);
  return all.length === bugs.length ? all : undefined;
}
