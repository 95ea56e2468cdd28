// A campaign of `keelson simulate` as a part: shards that pause and resume, and their merge.
import path from "node:path";
import { type CampaignReport, parseReport } from "../../src/lab/campaign/report.ts";
import { hasContent, provenanceOf, writeReportFile } from "../../src/lab/shards/index.ts";
import { unwanted } from "../../src/lab/simulator/index.ts";
import { ROOT } from "../../test/support/repository.ts";
import { type Part, runCommand } from "./part.ts";

/** The report of a shard has about 10 kB, whatever the number of its seeds. */
const SEEDS_PER_SHARD = 10_000;
const SEEDS_OF_TRIAL = 6;

export interface Campaign extends Pick<CampaignReport, "totals" | "figures" | "wallMs"> {
  /** The flags that repeat it in one run. */
  readonly flags: string;
  /** Situations that no seed reached, and runs that had no verdict. */
  readonly gaps: readonly string[];
}

export function campaignPart(
  job: string,
  { seeds, minutes }: { readonly seeds: number; readonly minutes: number },
): Part<Campaign> {
  return {
    minutes,
    canPause: true,
    hasFailed: ({ totals }) => totals.failing > 0,
    async measure({ scale, timeUp, unfinished }) {
      const flags = `${job} --seeds 1..${scale(seeds, SEEDS_OF_TRIAL)}`;
      const count = scale(Math.ceil(seeds / SEEDS_PER_SHARD), 2);
      for (let index = 1; index <= count; index++) {
        const file = path.join(unfinished, `${index}.json`);
        if (hasContent(file)) adoptShard(file);
        const command = `bin/keelson simulate ${flags} --shard ${index}/${count} --resume`;
        // The report records its command, so the path is relative to the clone.
        await runCommand(command, {
          files: ["--report", path.relative(ROOT, file)],
          verdict: /^shard /m,
          signal: timeUp,
        });
        if (timeUp.aborted) return undefined;
      }
      const { stdout } = await runCommand("bin/keelson merge --json", { files: [unfinished], verdict: /^\{/ });
      const { totals, figures, wallMs }: CampaignReport = JSON.parse(stdout);
      return { flags, gaps: gapsOf(totals), totals, figures, wallMs };
    },
  };
}

/**
 * Gives the report of an earlier sitting the name of the current commit. `--resume` and `merge` refuse a report of another
 * commit, even if that commit only added the report. The command has checked that the code is the same, and both still compare the build.
 */
function adoptShard(file: string): void {
  const report = parseReport(file);
  const { commit } = provenanceOf({ root: ROOT, version: report.provenance.version });
  writeReportFile(file, { ...report, provenance: { ...report.provenance, commit } });
}

function gapsOf({ coverage }: CampaignReport["totals"]): string[] {
  return Object.entries(coverage).flatMap(([name, times]) => {
    if (unwanted.some((one) => one === name)) return times === 0 ? [] : [`${times.toLocaleString("en-US")} ${name}`];
    return times === 0 ? [`never reached: ${name}`] : [];
  });
}
