// Formats the findings of a comparison, and decides its exit status.
import type { AcceptedDifference } from "./accepted.ts";
import type { Compared, Finding } from "./comparison.ts";
import { describe, problemsIn } from "./outcome.ts";
import { matches } from "./row.ts";

interface ReportOptions {
  readonly accepted: readonly AcceptedDifference[];
  /** The names of the selected cells that do not apply. */
  readonly inapplicable: readonly string[];
  /** The start of the command that repeats a cell. */
  readonly command: string;
  /** Whether to list the cells that are not worse, too. */
  readonly listsAll: boolean;
}

/** The status is 1 if a cell is worse, 2 if none is worse but one could not run, and otherwise 0. */
export function report(
  findings: readonly Finding[],
  { accepted, inapplicable, command, listsAll }: ReportOptions,
): { readonly text: string; readonly status: number } {
  const notRun = findings.filter((finding) => "notRun" in finding);
  const compared = findings.filter((finding) => "regressions" in finding);
  const notWorse = compared.filter(({ regressions }) => regressions.length === 0);
  const different = compared.filter(({ regressions }) => regressions.length > 0);
  const worse = different.filter((finding) => reasonToAccept(finding, accepted) === undefined);
  const tolerated = different.filter((finding) => !worse.includes(finding));

  const lines: string[] = [];
  const section = (title: string, items: readonly string[]): void => {
    if (items.length > 0) lines.push(title, ...items.map((item) => item.replace(/^/gm, "  ")), "");
  };
  if (listsAll) {
    section("Not applicable:", inapplicable);
    section("Not worse:", notWorse.map(oneLine));
  }
  for (const [reason, same] of Map.groupBy(tolerated, (finding) => reasonToAccept(finding, accepted)))
    section(`Accepted: ${reason}`, same.map(oneLine));
  for (const [reason, same] of Map.groupBy(notRun, (finding) => finding.notRun))
    section(`Could not run on ${reason}`, [...new Set(same.map(nameOf))]);
  section(
    "Worse:",
    worse.map((finding) => inDetail(finding, command)),
  );

  const unconfirmed = notWorse.filter(({ isUnconfirmed }) => isUnconfirmed);
  lines.push(
    `${findings.length} comparisons: ${worse.length} worse, ${tolerated.length} accepted, ${notRun.length} could not run, ` +
      `${notWorse.length} not worse (including ${unconfirmed.length} with a difference that did not repeat). ` +
      `${inapplicable.length} cells do not apply.`,
  );
  const text = lines.join("\n");
  if (worse.length > 0) return { text, status: 1 };
  return { text, status: notRun.length > 0 ? 2 : 0 };
}

/** Returns undefined unless every regression of the cell is accepted. */
function reasonToAccept(finding: Finding & Compared, accepted: readonly AcceptedDifference[]): string | undefined {
  const entries = accepted.filter(
    ({ comparedWith, cells }) => comparedWith.includes(finding.baseline.version) && matches(nameOf(finding), cells),
  );
  const reasons = finding.regressions.map(
    (label) => entries.find((entry) => entry.regressions.includes(label))?.reason,
  );
  return reasons.includes(undefined) ? undefined : [...new Set(reasons)].join(" ");
}

function nameOf({ row, operation }: Finding): string {
  return `${row.name}/${operation}`;
}

function oneLine(finding: Finding & Compared): string {
  const { baseline, earlier, later, isUnconfirmed } = finding;
  const note = isUnconfirmed ? "; the difference did not repeat" : "";
  return `${nameOf(finding)}: ${describe(later)}; ${baseline.name}: ${describe(earlier)}${note}`;
}

function inDetail(finding: Finding & Compared, command: string): string {
  const { row, operations, baseline, later } = finding;
  const detail = problemsIn(later).find((problem) => problem.detail !== undefined)?.detail;
  const filters =
    operations.length === row.operations.length ? [row.name] : operations.map((name) => `${row.name}/${name}`);
  return [
    oneLine(finding),
    `  regression: ${finding.regressions.join(", ")}`,
    ...(detail === undefined ? [] : [`  detail: ${detail.replace(/\s+/g, " ").slice(0, 400)}`]),
    `  repeat: ${command} ${baseline.version} ${filters.map((filter) => `--only ${filter}`).join(" ")}`,
  ].join("\n");
}
