// The version of the code that a page's results belong to.
import { execFileSync } from "node:child_process";

/** Results, pages, the code that formats them, and test files can't change a result, so committing them makes no other version. */
const CODE = [".", ":!docs", ":!*.md", ":!scripts/evidence/*blocks.ts", ":!*.test.ts", ":!.ci"];
const FILES_SHOWN = 3;

export function headOf(root: string): string {
  return git(root, "rev-parse", "HEAD");
}

/** Why results from the clone at `root` can't be recorded under `commit`. Undefined if they can. */
export function whyNotCodeOf(root: string, commit: string): string | undefined {
  const uncommitted = [
    git(root, "diff", "--name-only", "HEAD", "--", ...CODE),
    git(root, "ls-files", "--others", "--exclude-standard", "--", ...CODE),
  ]
    .join("\n")
    .trim();
  if (uncommitted !== "") return `the code has uncommitted changes (${some(uncommitted)}): commit or remove them`;
  const advice = "check it out, or measure everything again with --restart";
  if (git(root, "rev-list", "--ignore-missing", "--max-count=1", commit) === "")
    return `the results are of commit ${commit.slice(0, 7)}, which this clone lacks: fetch and ${advice}`;
  const changed = git(root, "diff", "--name-only", commit, "HEAD", "--", ...CODE);
  if (changed === "") return undefined;
  return `the results are of commit ${commit.slice(0, 7)}, whose code differs (${some(changed)}): ${advice}`;
}

function some(lines: string): string {
  const files = lines.split(/\n+/);
  return [...files.slice(0, FILES_SHOWN), ...(files.length > FILES_SHOWN ? ["..."] : [])].join(", ");
}

function git(root: string, ...words: readonly string[]): string {
  return execFileSync("git", words, { cwd: root, encoding: "utf8" }).trim();
}
