// Creates a parent Helm chart that depends on Keelson's chart.
import { cpSync, writeFileSync } from "node:fs";
import path from "node:path";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

/** Returns the directory of a chart that depends on `chart` once per alias, with the condition ALIAS.enabled. */
export function parentChart(chart: string, ...aliases: readonly string[]): string {
  const directory = temporaryDirectory();
  cpSync(chart, path.join(directory, "charts", "keelson"), { recursive: true });
  const dependencies = aliases.map((alias) => ({
    name: "keelson",
    version: "*",
    alias,
    condition: `${alias}.enabled`,
  }));
  const description = { apiVersion: "v2", name: "parent", version: "1.0.0", dependencies };
  writeFileSync(path.join(directory, "Chart.yaml"), JSON.stringify(description));
  return directory;
}
