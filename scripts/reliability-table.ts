// The table of campaigns in docs/reliability.md. Reports over different seeds of the same code are parts of one campaign.
import { addTotals, type CampaignReport, formatSeedRange, ratesOf, SeedSet } from "../src/lab/campaign/index.ts";
import { unwanted } from "../src/lab/simulator/index.ts";

/** A campaign, whose seeds may have run in several parts. */
export interface MergedCampaign extends Pick<CampaignReport, "provenance" | "job" | "totals" | "wallMs"> {
  readonly seeds: SeedSet;
}

/** Joins the parts of each campaign: same job, same code, same Node. Throws RangeError when two parts share a seed. */
export function mergeReports(reports: readonly CampaignReport[]): readonly MergedCampaign[] {
  const parts = Map.groupBy(reports, ({ job, provenance: { version, commit, node } }) =>
    JSON.stringify([job, version, commit, node]),
  );
  return [...parts.values()].flatMap(([first, ...others]) =>
    first === undefined
      ? []
      : others.reduce<MergedCampaign>((sum, part) => merge(sum, campaignOf(part)), campaignOf(first)),
  );
}

function campaignOf({ provenance, job, totals, wallMs, seeds }: CampaignReport): MergedCampaign {
  return { provenance, job, totals, wallMs, seeds: new SeedSet(seeds) };
}

function merge(one: MergedCampaign, other: MergedCampaign): MergedCampaign {
  const shared = other.seeds.ranges.find((range) => one.seeds.countIn(range) > 0);
  if (shared !== undefined) throw new RangeError(`two reports hold seeds of ${formatSeedRange(shared)}`);
  return {
    ...one,
    totals: addTotals(one.totals, other.totals),
    wallMs: one.wallMs + other.wallMs,
    seeds: new SeedSet([...one.seeds.ranges, ...other.seeds.ranges]),
  };
}

/** Markdown with one row per campaign, without a final newline. */
export function campaignTable(campaigns: readonly MergedCampaign[]): string {
  const head = ["`keelson simulate`", "violations", "virtual hours", "operations answered", "not checked", "commit"];
  return [head, head.map(() => "---"), ...campaigns.map(cellsOf)].map((row) => `| ${row.join(" | ")} |`).join("\n");
}

function cellsOf(campaign: MergedCampaign): readonly string[] {
  const { provenance, totals, wallMs } = campaign;
  return [
    `\`${flagsOf(campaign)}\``,
    count(totals.failing),
    count(ratesOf(totals, wallMs).virtualHours),
    totals.answered === undefined
      ? count(totals.operations)
      : `${count(totals.answered)} of ${count(totals.operations)}`,
    gapsOf(campaign).join("; ") || "-",
    provenance.commit?.replace(/^(\w{7})\w*/, "$1") ?? provenance.version,
  ];
}

function flagsOf({ job, seeds }: MergedCampaign): string {
  if (job.kind === "course") throw new RangeError("the table has no place for a campaign of the course's configs");
  return [
    ...(job.kind === "cluster" ? [] : [`--system ${job.kind}`]),
    ...(job.replicas === undefined ? [] : [`--replicas ${job.replicas}`]),
    `--seeds ${seeds}`,
    ...(job.twice ? ["--twice"] : []),
  ].join(" ");
}

/** Situations that no seed reached, and runs that had no verdict. */
function gapsOf({ totals }: MergedCampaign): readonly string[] {
  return Object.entries(totals.coverage).flatMap(([name, times]) => {
    if (unwanted.some((one) => one === name)) return times === 0 ? [] : [`${count(times)} ${name}`];
    return times === 0 ? [`never reached: ${name}`] : [];
  });
}

function count(value: number): string {
  return Math.round(value).toLocaleString("en-US");
}
