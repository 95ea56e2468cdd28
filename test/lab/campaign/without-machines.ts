// The parts of a campaign's report and summary that merging must reproduce exactly. docs/lab/shards.md lists the
// others.
import type { CampaignReport } from "../../../src/lab/campaign/index.ts";

/** As text, so that the order of fields counts. */
export function reportWithoutMachines(report: CampaignReport): string {
  const totals = { ...report.totals, busyMs: 0 };
  const figures = { virtualHours: report.figures.virtualHours };
  return JSON.stringify({ ...report, command: "", startedAt: "", wallMs: 0, totals, figures }, null, 2);
}

export function summaryWithoutMachines(text: string): string {
  return text.replace(/, in [\d:]+/, "").replaceAll(/: [\d,]+ (virtual hours per hour.*|a second)$/gm, "");
}
