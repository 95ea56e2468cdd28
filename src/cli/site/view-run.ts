// Implements --view, which opens a run's trace in the browser when the run finishes.
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { showSite } from "./show-site.ts";

/**
 * Calls `run` with the path of a trace file, and then shows the trace. If `trace` is undefined, a temporary file is
 * used, which is loaded into memory and deleted before the viewer opens.
 */
export async function viewRun({
  name,
  trace,
  run,
}: {
  /** The title of the trace if it has no file. */
  readonly name: string;
  readonly trace: string | undefined;
  readonly run: (trace: string) => void | Promise<void>;
}): Promise<void> {
  if (trace !== undefined) {
    await run(trace);
    return showSite({ page: "trace.html", files: [trace], open: true });
  }
  const directory = mkdtempSync(path.join(tmpdir(), "keelson-view-"));
  const file = path.join(directory, "trace.jsonl.gz");
  let content: Buffer;
  try {
    await run(file);
    content = readFileSync(file);
  } finally {
    rmSync(directory, { recursive: true });
  }
  await showSite({ page: "trace.html", files: [{ name: `${name}.jsonl.gz`, content }], open: true });
}

/** The traces that course runs have left in their directories. */
export function tracesIn(directories: readonly (string | undefined)[]): readonly string[] {
  return directories.flatMap((directory) => {
    if (directory === undefined) return [];
    return ["trace.jsonl", "trace.jsonl.gz"]
      .map((name) => path.join(directory, name))
      .filter((file) => existsSync(file));
  });
}
