// docs/simulator.md explains every rule that a violation can name, and names no other.
import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { CLIENT_RULES } from "../../src/lab/full/judges/index.ts";
import { noJoinCounts } from "../../src/lab/join/situations.ts";

const root = path.resolve(import.meta.dirname, "../..");
const RULE = /\b[RMLSD]\d+ [^"|;]+/g;

test("the manual's table of rules is the simulator's", () => {
  const sources = globSync("src/lab/simulator/**/*.ts", { cwd: root }).filter((file) => !file.endsWith(".test.ts"));
  const inSource = sources.flatMap((file) => {
    const texts = readFileSync(path.join(root, file), "utf8").match(/"[RMLSD]\d+ [^"]+"/g) ?? [];
    return texts.map((text) => text.slice(1, -1));
  });
  const rows = readFileSync(path.join(root, "docs/simulator.md"), "utf8")
    .split("\n")
    .filter((line) => /^\| [RMLSD]\d+ /.test(line));
  const inManual = rows.flatMap((row) => row.split("|")[1]?.match(RULE) ?? []).map((rule) => rule.trim());
  assert.ok(inManual.length > 40, `${inManual.length} rules`);
  assert.deepEqual([...new Set(inManual)].sort(), [...new Set(inSource)].sort());
});

test("the manual names every rule of the database, and of joining", () => {
  const page = readFileSync(path.join(root, "docs/simulator.md"), "utf8");
  const sources = globSync("src/lab/{simulator,join}/**/*.ts", { cwd: root });
  const rules = sources.flatMap((file) => {
    const found = readFileSync(path.join(root, file), "utf8").matchAll(
      /(?:(?:broken|violated)\(|RuleBroken\(\s*"[a-z-]+",)\s*"([^"]+)"/g,
    );
    return [...found].map(([, rule = ""]) => rule);
  });
  assert.ok(rules.length > 50, `${rules.length} rules`);
  const missing = [...rules, ...CLIENT_RULES].filter((rule) => !page.includes(rule));
  assert.deepEqual(missing, []);
});

test("the manual defines every exclusion of joining", () => {
  const page = readFileSync(path.join(root, "docs/simulator.md"), "utf8");
  const names = Object.keys(noJoinCounts()).flatMap((name) => name.match(/^excluded: (.+)/)?.[1] ?? []);
  assert.ok(names.length > 0);
  assert.deepEqual(
    names.filter((name) => !page.includes(`| ${name} |`)),
    [],
  );
});
