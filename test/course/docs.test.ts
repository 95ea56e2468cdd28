// The course runner's manual matches the code: the options that it names, and the example config.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { courseCommand } from "../../src/cli/course/course.ts";
import { parseConfig } from "../../src/course/runner/index.ts";

const readPage = (name: string) => readFileSync(new URL(`../../docs/course/${name}`, import.meta.url), "utf8");

test("every option that the course runner's page names exists", () => {
  const options = ["--help", ...courseCommand().options.map(({ long }) => long)];
  const named: readonly string[] = readPage("course-runner.md").match(/--[a-z][a-z-]*/g) ?? [];
  assert.ok(named.includes("--replica"));
  assert.deepEqual(
    named.filter((option) => !options.includes(option)),
    [],
  );
});

test("the manual's example course config is valid", () => {
  const page = readPage("configs.md");
  const [example] = [...page.matchAll(/```json\n(.*?)```/gs)].map((match) => match[1] ?? "");
  const result = parseConfig(example ?? "", { file: "example.json" });
  assert.ok(result.ok, JSON.stringify(result));
  assert.deepEqual(result.warnings, []);
});
