// The command `npm run compare-releases`. README.md describes the method.
import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import { messageOf } from "../../../src/base/index.ts";
import { removeTemporaryDirectories } from "../../support/temporary-directory.ts";
import { RELEASES } from "../releases.ts";
import { ACCEPTED } from "./accepted.ts";
import { findRelease, releaseBuild, workingTreeBuild } from "./builds.ts";
import { compareBuilds } from "./comparison.ts";
import { report } from "./report.ts";
import { matches, type Row } from "./row.ts";
import { ROWS } from "./rows.ts";

const USAGE = `Usage: npm run compare-releases -- [RELEASE...] [OPTION...]

Lists the cells in which the working tree is worse than the given releases (default: the previous one).
A release is a version or a commit.

  --candidate RELEASE  test this release instead of the working tree
  --only FILTER        select cells, such as client, low-disk or 'members/*/*/backup'; can be repeated
  --list               list the selected cells, and run nothing
  --all                also print the cells that are not worse
  --fresh              ignore the cached results of releases
  --jobs N             the number of rows that run at a time (default: the number of cores plus one)

Exit status: 0 if no cell is worse, 1 if a cell is worse, and 2 if a cell or the command could not run.`;

const OPTIONS = {
  candidate: { type: "string" },
  only: { type: "string", multiple: true },
  list: { type: "boolean" },
  all: { type: "boolean", default: false },
  fresh: { type: "boolean" },
  jobs: { type: "string", default: String(availableParallelism() + 1) },
  help: { type: "boolean", short: "h" },
} as const;

try {
  const { text, status } = await main();
  console.log(text);
  process.exitCode = status;
} catch (error) {
  console.error(`compare-releases: ${messageOf(error)}`);
  process.exitCode = 2;
} finally {
  removeTemporaryDirectories();
}

async function main(): Promise<{ readonly text: string; readonly status: number }> {
  const { values, positionals } = parseArgs({ options: OPTIONS, allowPositionals: true });
  if (values.help) return { text: USAGE, status: 0 };
  if (!/^[1-9]\d*$/.test(values.jobs)) throw new Error(`--jobs ${values.jobs}: must be a positive whole number`);
  const { selections, cells, inapplicable } = select(values.only ?? ["*"]);
  if (values.list)
    return { text: [...cells, ...inapplicable.map((cell) => `${cell} (not applicable)`)].join("\n"), status: 0 };

  const tested = values.candidate === undefined ? undefined : findRelease(values.candidate);
  const earlier = tested === undefined ? RELEASES : RELEASES.slice(0, RELEASES.indexOf(tested));
  const releases = (positionals.length > 0 ? positionals : earlier.slice(-1)).map(findRelease);
  if (releases.length === 0) throw new Error(`no release precedes ${tested}; name a release to compare it with`);

  // A release that is compared with itself must run twice.
  const readsCache = !values.fresh && !releases.some((release) => release === tested);
  const candidate = tested === undefined ? await workingTreeBuild() : await releaseBuild(tested, { readsCache });
  const baselines = await Promise.all(releases.map((release) => releaseBuild(release, { readsCache: !values.fresh })));
  const onProgress = (text: string) => console.error(`[${process.uptime().toFixed(0)} s] ${text}`);
  const findings = await compareBuilds(selections, { candidate, baselines, jobs: Number(values.jobs), onProgress });
  return report(findings, {
    accepted: ACCEPTED[candidate.version] ?? [],
    inapplicable,
    command: `npm run compare-releases --${tested === undefined ? "" : ` --candidate ${candidate.version}`}`,
    listsAll: values.all,
  });
}

/** Applies the filters. Throws if a filter selects nothing, so that a typing error cannot pass. */
function select(filters: readonly string[]) {
  const selected = (row: Row, operations: readonly string[]) =>
    operations.filter((operation) => filters.some((filter) => matches(`${row.name}/${operation}`, filter)));
  const cellsOf = (row: Row, operations: readonly string[]) =>
    operations.map((operation) => `${row.name}/${operation}`);
  const selections = ROWS.map((row) => ({ row, operations: selected(row, row.operations) })).filter(
    ({ operations }) => operations.length > 0,
  );
  const cells = selections.flatMap(({ row, operations }) => cellsOf(row, operations));
  const unused = filters.find((filter) => !cells.some((cell) => matches(cell, filter)));
  if (unused !== undefined) throw new Error(`--only ${unused}: matches no cell that applies; --list shows the cells`);
  return { selections, cells, inapplicable: ROWS.flatMap((row) => cellsOf(row, selected(row, row.inapplicable))) };
}
