// Removes machine-dependent fields from reports and summaries, leaving the parts that merging must reproduce exactly.
import type { CampaignReport } from "../../../src/lab/campaign/index.ts";

/** Returns JSON text, so that the order of fields is compared too. */
export function reportWithoutMachines(report: CampaignReport): string {
  const totals = { ...report.totals, busyMs: 0 };
  const figures = { virtualHours: report.figures.virtualHours };
  return JSON.stringify({ ...report, command: "", startedAt: "", wallMs: 0, totals, figures }, null, 2);
}

export function summaryWithoutMachines(text: string): string {
  return text.replace(/, in [\d:]+/, "").replaceAll(/: [\d,]+ (virtual hours per hour.*|a second)$/gm, "");
}
