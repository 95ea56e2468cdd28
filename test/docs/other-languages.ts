// Runs the examples of docs/use/other-languages.md as written, except for the member's port.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { Cluster } from "../support/cluster/cluster.ts";
import { runProgram } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { type Block, sectionsOf, stepsOf } from "./manual/page.ts";

/** Go compiles gRPC and the etcd client on the first run. */
const TIMEOUT_MS = 600_000;

/** The code blocks of a section, with the port of the cluster's first member. */
export function blocksOf(heading: string, cluster: Cluster): Block[] {
  const { port } = new URL(cluster.member(0).clientUrl);
  const blocks = sectionsOf("../use/other-languages").get(heading) ?? assert.fail(`no section ${heading}`);
  return blocks.map((block) => ({ ...block, text: block.text.replaceAll("2379", port) }));
}

/** Returns the output of a shell command, which must succeed. */
export async function outputOf(command: string, cwd = temporaryDirectory()): Promise<string> {
  const { status, stdout, stderr } = await runProgram("sh", ["-c", command], { cwd, timeoutMs: TIMEOUT_MS });
  assert.equal(status, 0, stderr);
  return stdout;
}

/** Saves a section's program as `file`, runs it against a new member, and compares its output with the page. */
export async function assertProgramWorks(heading: string, file: string): Promise<void> {
  await using cluster = await Cluster.start({ product: "keelson", size: 1 });
  const [program, ...commands] = blocksOf(heading, cluster);
  assert.ok(program !== undefined && commands.length > 0);
  const directory = temporaryDirectory();
  writeFileSync(path.join(directory, file), program.text);
  for (const { command, shown } of commands.flatMap(stepsOf)) assert.equal(await outputOf(command, directory), shown);
}
