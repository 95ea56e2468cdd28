// The table of campaigns in docs/reliability.md. Reports over different seeds of the same code are parts of one campaign.
import { addReports, type CampaignReport, formatSeedRange, ratesOf } from "../src/lab/campaign/index.ts";
import { describeCode, type ReportFile } from "../src/lab/shards/index.ts";
import { unwanted } from "../src/lab/simulator/index.ts";

/** One report for each job and code. Throws ReportError when two parts share a seed. */
export function campaignsOf(parts: readonly ReportFile<CampaignReport>[]): readonly CampaignReport[] {
  const campaigns = Map.groupBy(parts, ({ report }) => JSON.stringify([report.job, describeCode(report.provenance)]));
  return [...campaigns.values()].map(addReports);
}

/** Markdown with one row per campaign, without a final newline. */
export function campaignTable(campaigns: readonly CampaignReport[]): string {
  const head = ["`keelson simulate`", "violations", "virtual hours", "operations answered", "not checked", "commit"];
  return [head, head.map(() => "---"), ...campaigns.map(cellsOf)].map((row) => `| ${row.join(" | ")} |`).join("\n");
}

function cellsOf(campaign: CampaignReport): readonly string[] {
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

function flagsOf({ job, seeds }: CampaignReport): string {
  if (job.kind === "course") throw new RangeError("the table has no place for a campaign of the course's configs");
  return [
    ...(job.kind === "cluster" ? [] : [`--system ${job.kind}`]),
    ...(job.replicas === undefined ? [] : [`--replicas ${job.replicas}`]),
    `--seeds ${seeds.map(formatSeedRange).join(", ")}`,
    ...(job.twice ? ["--twice"] : []),
  ].join(" ");
}

/** Situations that no seed reached, and runs that had no verdict. */
function gapsOf({ totals }: CampaignReport): readonly string[] {
  return Object.entries(totals.coverage).flatMap(([name, times]) => {
    if (unwanted.some((one) => one === name)) return times === 0 ? [] : [`${count(times)} ${name}`];
    return times === 0 ? [`never reached: ${name}`] : [];
  });
}

function count(value: number): string {
  return Math.round(value).toLocaleString("en-US");
}
