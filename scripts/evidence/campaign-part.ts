// Runs a batch of `keelson simulate` seeds as a measurement part: runs resumable shards, and merges their reports.
import path from "node:path";
import type { CampaignReport } from "../../src/lab/campaign/report.ts";
import { unwantedSituations } from "../../src/lab/simulator/index.ts";
import { RELEASES } from "../../test/releases/releases.ts";
import type { Run } from "./blocks.ts";
import { type Part, runCommand } from "./part.ts";

/** The report of a shard has about 10 kB, whatever the number of its seeds. */
const SEEDS_PER_SHARD = 10_000;
const SEEDS_OF_TRIAL = 6;
/** Each release has its own ten million seeds. They are above one billion, where `npm run seeds` does not begin. */
export const FIRST_SEED = 1_000_000_001 + RELEASES.length * 10_000_000;

export interface Campaign extends Run, Pick<CampaignReport, "totals" | "figures" | "wallMs"> {
  /** Coverage counters that no seed reached, and inconclusive runs. */
  readonly gaps: readonly string[];
}

/** Creates a part that runs `keelson simulate` with the flags in `job`. */
export function campaignPart(
  job: string,
  { seeds, minutes }: { readonly seeds: number; readonly minutes: number },
): Part<Campaign> {
  return {
    minutes,
    takesSeeds: true,
    canPause: true,
    hasFailed: ({ totals }) => totals.failing > 0,
    async measure({ scale, timeUp, unfinished, jobs, seeds: runs = scale(seeds, SEEDS_OF_TRIAL) }) {
      const flags = `${job} --seeds ${FIRST_SEED}..${FIRST_SEED + runs - 1}`;
      const workers = jobs === undefined ? "" : ` --jobs ${jobs}`;
      const count = scale(Math.ceil(runs / SEEDS_PER_SHARD), 2);
      for (let index = 1; index <= count; index++) {
        const file = path.join(unfinished, `${index}.json`);
        const command = `bin/keelson simulate ${flags} --shard ${index}/${count} --resume${workers}`;
        await runCommand(command, {
          extraWords: ["--report", file],
          verdict: /^shard /m,
          signal: timeUp,
        });
        if (timeUp.aborted) return undefined;
      }
      const { stdout } = await runCommand("bin/keelson merge --json", { extraWords: [unfinished], verdict: /^\{/ });
      const { totals, figures, wallMs }: CampaignReport = JSON.parse(stdout);
      return { command: `bin/keelson simulate ${flags}`, gaps: findGaps(totals), totals, figures, wallMs };
    },
  };
}

function findGaps({ coverage }: CampaignReport["totals"]): string[] {
  return Object.entries(coverage).flatMap(([name, times]) => {
    if (unwantedSituations.some((one) => one === name))
      return times === 0 ? [] : [`${times.toLocaleString("en-US")} ${name}`];
    return times === 0 ? [`never reached: ${name}`] : [];
  });
}
