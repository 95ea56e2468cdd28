// Bundles and runs simulator-rows.ts, so that the simulator is measured as `keelson simulate` runs it.
// Usage: node bench/simulator.ts [virtual seconds per run, default 60] [runs per row, default 10]
import path from "node:path";
import { pathToFileURL } from "node:url";
import { build } from "esbuild";
import { ROOT } from "../test/support/repository.ts";

const outfile = path.join(ROOT, "node_modules", ".cache", "simulator-rows.mjs");
await build({
  entryPoints: [path.join(import.meta.dirname, "simulator-rows.ts")],
  outfile,
  bundle: true,
  format: "esm",
  platform: "node",
  packages: "external",
});
await import(pathToFileURL(outfile).href);
