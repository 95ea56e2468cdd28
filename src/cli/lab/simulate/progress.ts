// The progress line of `keelson simulate`.
import type { CampaignProgress } from "../../../lab/campaign/index.ts";
import { progressBar } from "../../../platform/terminal/index.ts";

const BAR_CELLS_MAX = 24;
const BAR_CELLS_MIN = 6;

/** Formats the counters, preceded by a progress bar if one fits into `width` columns. */
export function formatProgress(progress: CampaignProgress, width: number | undefined): string {
  const counters = formatCounters(progress);
  const cells = Math.min(BAR_CELLS_MAX, (width ?? 0) - counters.length - "[]  ".length);
  return cells < BAR_CELLS_MIN ? counters : `${progressBar(fractionDone(progress), cells)}  ${counters}`;
}

function formatCounters(progress: CampaignProgress): string {
  const { runs, total, failing, virtualMs, elapsedMs } = progress;
  const seconds = elapsedMs / 1000;
  const fraction = fractionDone(progress);
  const left = fraction === 0 ? "" : `, ${formatElapsed((elapsedMs / fraction) * (1 - fraction))} left`;
  return [
    `${runs}${total === undefined ? "" : `/${total}`} runs`,
    `${seconds === 0 ? 0 : (runs / seconds).toFixed(1)}/s`,
    `${elapsedMs === 0 ? 0 : Math.round(virtualMs / elapsedMs)}x real time`,
    `${failing} failing`,
    `${formatElapsed(elapsedMs)}${left}`,
  ].join("  ");
}

/** The progress from 0 to 1, by runs or by time, whichever is closer to its limit. */
function fractionDone({ runs, total, elapsedMs, limitMs }: CampaignProgress): number {
  const byRuns = total === undefined ? 0 : runs / total;
  return Math.min(1, Math.max(byRuns, limitMs === undefined ? 0 : elapsedMs / limitMs));
}

/** Formats a duration as 0:07, 12:34 or 1:02:03. */
export function formatElapsed(ms: number): string {
  const seconds = Math.round(ms / 1000);
  const hours = Math.floor(seconds / 3600);
  const minutes = Math.floor((seconds % 3600) / 60);
  const tail = String(seconds % 60).padStart(2, "0");
  return hours === 0 ? `${minutes}:${tail}` : `${hours}:${String(minutes).padStart(2, "0")}:${tail}`;
}
