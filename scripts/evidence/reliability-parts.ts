// The runs of docs/reliability.md.
import { existsSync, readFileSync } from "node:fs";
import os from "node:os";
import path from "node:path";
import { writeReportFile } from "../../src/lab/shards/index.ts";
import { blindBugs } from "../../test/mutations/catalogue/blind.ts";
import { plantedBugs } from "../../test/mutations/catalogue/index.ts";
import { inParallel } from "../../test/mutations/hunt.ts";
import { runBlock } from "../../test/mutations/seed-block.ts";
import { etcdVersion } from "../../test/support/system-programs.ts";
import { whyNoHosts } from "../../test/torture/network/impairments.ts";
import { type Campaign, campaignPart } from "./campaign-part.ts";
import { type Part, type Parts, type Printed, Refusal, runCommand, type Sitting } from "./part.ts";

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
  readonly bugs: readonly HuntedBug[];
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
  exhaustive: {
    minutes: 6,
    hasFailed,
    measure: ({ scale }) =>
      runCommand(`bin/keelson simulate --exhaustive${scale("", " timeouts=1,proposals=1,crashes=0")}`, {
        verdict: / states, /,
      }),
  },
  differential: {
    minutes: 5,
    hasFailed,
    measure: async ({ scale }) => ({
      ...(await runCommand(`node test/etcd/differential.ts --seeds 1..${scale(2000, 2)}`, {
        verdict: / \d+ differences$/m,
      })),
      etcd: etcdVersion(),
    }),
  },
  kills: torturePart(15, ["--kills 200 --seed 7", "--kills 1 --clients 3 --seed 7"]),
  network: torturePart(20, [
    "--network-faults 108 --secure --clients 8 --seed 7",
    "--network-faults 1 --clients 3 --seed 7",
  ]),
  soak: {
    minutes: 32,
    hasFailed,
    measure: ({ scale }) =>
      runCommand(
        `node test/torture/soak/soak.ts ${scale("--minutes 30 --programs 200", "--minutes 0.5 --programs 4")} --seed 7`,
        { verdict: VIOLATIONS },
      ),
  },
  bugs: { minutes: 60, canPause: true, measure: huntBugs },
  twice: campaignPart("--system core --twice", { seeds: 1000, minutes: 1 }),
  core: campaignPart("--system core", { seeds: 100_000, minutes: 25 }),
  join: campaignPart("--system join", { seeds: 10_000, minutes: 5 }),
  full: campaignPart("--system full", { seeds: 50_000, minutes: 85 }),
  members: campaignPart("--system members", { seeds: 50_000, minutes: 55 }),
};

/** Without hosts of their own, torture would fall back to loopback. */
function torturePart(minutes: number, [real, tiny]: readonly [string, string]): Part<Printed> {
  return {
    minutes,
    hasFailed,
    async measure({ scale }) {
      const reason = whyNoHosts();
      if (reason !== undefined) throw new Refusal(`torture on hosts of their own ${reason}`);
      return runCommand(`npm run torture -- ${scale(real, tiny)}`, { verdict: VIOLATIONS });
    },
  };
}

/** When the time is up, the hunts that have begun run to their end. */
async function huntBugs({ scale, timeUp, unfinished }: Sitting): Promise<readonly HuntedBug[] | undefined> {
  const file = path.join(unfinished, "bugs.json");
  const hunted: Record<string, HuntedBug> = existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : {};
  const bugs = scale(plantedBugs, [...plantedBugs.slice(0, 2), ...blindBugs.slice(0, 1)]);
  await inParallel(os.availableParallelism(), bugs, async (bug) => {
    const { name, system = "core", ceiling } = bug;
    if (timeUp.aborted || Object.hasOwn(hunted, name)) return;
    const { seeds, found } = await runBlock(bug, { from: 1, count: scale(ceiling, 2) });
    hunted[name] = { name, system, isBlind: blindBugs.includes(bug), seeds, ...(found && { rule: found.rule }) };
    writeReportFile(file, hunted);
  });
  const all = bugs.flatMap(({ name }) => hunted[name] ?? []);
  return all.length === bugs.length ? all : undefined;
}
