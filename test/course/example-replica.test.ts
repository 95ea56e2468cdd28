// Checks that examples/replica is self-contained, and that its comments and README refer to existing steps and files.
import assert from "node:assert/strict";
import { existsSync, globSync, readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { STEPS } from "../../src/course/steps/index.ts";
import { ROOT } from "../support/repository.ts";

const folder = path.join(ROOT, "examples", "replica");
const read = (file: string) => readFileSync(path.join(folder, file), "utf8");
const sources = globSync("*.ts", { cwd: folder });

/** The names in "step `a`" and "steps `a`, `b` and `c`", also where a comment continues on the next line. */
function citedSteps(text: string): string[] {
  const citations = text.replaceAll(/\n *(\/\/|\*) */g, " ").match(/\bsteps? (`[^`]+`(, | and )?)+/gi) ?? [];
  return citations.flatMap((citation) => citation.split("`").filter((_, at) => at % 2 === 1));
}

test("every step that the example replica cites exists", () => {
  const cited = new Set([...sources, "README.md"].map(read).flatMap(citedSteps));
  assert.ok(cited.size > 20, `only ${cited.size} citations were found`);
  const unknown = [...cited].filter((name) => !STEPS.some((step) => step.name === name));
  assert.deepEqual(unknown, []);
});

test("the example replica imports only Node's modules and its own files", () => {
  const imported = sources.flatMap(
    (file) => read(file).match(/(?<=\b(from |import |import\(|require\()")[^"]+/g) ?? [],
  );
  assert.ok(imported.includes("node:dgram"));
  const foreign = imported.filter((name) => !name.startsWith("node:") && !sources.some((own) => name === `./${own}`));
  assert.deepEqual(foreign, []);
});

test("the example replica's README links every file, and only files that exist", () => {
  const linked: readonly string[] = read("README.md").match(/(?<=\]\()(?!https:)[^)#]+/g) ?? [];
  for (const file of sources) assert.ok(linked.includes(file), `the README doesn't link ${file}`);
  for (const file of linked) assert.ok(existsSync(path.join(folder, file)), `the README links ${file}`);
});
