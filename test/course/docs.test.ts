// The course runner's manual matches the code: options, verdicts and the example config.
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { courseCommand } from "../../src/cli/course/course.ts";
import { parseConfig } from "../../src/course/runner/index.ts";

const readPage = (name: string) => readFileSync(new URL(`../../docs/course/${name}`, import.meta.url), "utf8");

test("the manual documents every option of keelson course", () => {
  const page = readPage("course-runner.md");
  const { options } = courseCommand();
  assert.ok(options.length > 5);
  for (const { long } of options) assert.ok(page.includes(`| \`${long}`), long ?? "an option without a long name");
});

test("the manual lists exactly the course runner's verdict codes", () => {
  const page = readPage("protocol.md");
  const source = readFileSync(new URL("../../src/course/runner/result/result.ts", import.meta.url), "utf8");
  const union = /export type VerdictCode =([^;]*);/.exec(source)?.[1] ?? "";
  const codes = [...union.matchAll(/"([\w-]+)"/g)].map((match) => match[1]);
  const documented = [...page.matchAll(/^\| `([\w-]+)` \| (?:failure|warning)/gm)].map((match) => match[1]);
  assert.deepEqual(documented.toSorted(), codes.toSorted());
});

test("the manual's example course config is valid", () => {
  const page = readPage("configs.md");
  const [example] = [...page.matchAll(/```json\n(.*?)```/gs)].map((match) => match[1] ?? "");
  const result = parseConfig(example ?? "", { file: "example.json" });
  assert.ok(result.ok, JSON.stringify(result));
  assert.deepEqual(result.warnings, []);
});

test("no course page runs TypeScript with the node on the PATH, which may be too old", () => {
  const pages = readdirSync(new URL("../../docs/course/", import.meta.url)).filter((name) => name.endsWith(".md"));
  assert.ok(pages.includes("shell.md"));
  for (const name of [...pages, "../../README.md", "../../examples/replica/README.md"])
    assert.equal(readPage(name).match(/(?<![\w/]|npx )node +(?:-\S+ +)*\S+\.[cm]?ts\b/)?.[0], undefined, name);
});
