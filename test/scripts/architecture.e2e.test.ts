// Tests the import, lint and type checks that enforce the architecture, each on a small source tree that violates it.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { cruise } from "dependency-cruiser";
import { checkImports, type ImportReport, PURE_FOLDERS } from "../../scripts/import-rules.ts";
import { ROOT } from "../support/repository.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

const binaries = path.join(ROOT, "node_modules", ".bin");
const tsc = path.join(ROOT, "node_modules/typescript-7/bin/tsc");

/** Writes `files`, which maps paths to texts, into a new directory, and returns that. */
function treeOf(files: Readonly<Record<string, string>>): string {
  const tree = temporaryDirectory();
  for (const [file, text] of Object.entries(files)) {
    mkdirSync(path.dirname(path.join(tree, file)), { recursive: true });
    writeFileSync(path.join(tree, file), text);
  }
  return tree;
}

const checkTree = (files: Readonly<Record<string, string>>): Promise<ImportReport> => checkImports(treeOf(files));

const VALID_TREE = {
  "src/base/index.ts": "export const one = 1;\n",
  "src/raft/index.ts": 'export { one as term } from "../base/index.ts";\nexport { two } from "./log.ts";\n',
  "src/raft/log.ts": "export const two = 2;\n",
  "src/cli/main.ts":
    'import { readFileSync } from "node:fs";\nimport { term } from "../raft/index.ts";\nreadFileSync(String(term));\n',
};

test("the import check reports no violations for a valid source tree", async () => {
  assert.deepEqual(await checkTree(VALID_TREE), { violations: [], modules: 4 });
});

const VIOLATIONS: readonly { readonly rule: string; readonly file: string; readonly text: string }[] = [
  { rule: "layer-base", file: "src/base/up.ts", text: 'export { two } from "../raft/index.ts";\n' },
  { rule: "layer-raft", file: "src/raft/up.ts", text: 'import "../cli/main.ts";\n' },
  {
    rule: "layer-raft",
    file: "src/raft/up.ts",
    text: 'import type { one } from "../lab/trace/index.ts";\nexport type T = typeof one;\n',
  },
  { rule: "upward-from-lab", file: "src/lab/trace/up.ts", text: 'import "../../cli/main.ts";\n' },
  { rule: "only-through-index", file: "src/cli/deep.ts", text: 'export { two } from "../raft/log.ts";\n' },
  { rule: "only-through-index-from-root", file: "src/index.ts", text: 'export { two } from "./raft/log.ts";\n' },
  { rule: "no-cycle", file: "src/raft/log.ts", text: 'export { term } from "./index.ts";\nexport const two = 2;\n' },
  { rule: "unresolved", file: "src/cli/lost.ts", text: 'import "./nowhere.ts";\n' },
  { rule: "no-node-in-pure", file: "src/raft/clock.ts", text: 'export { performance } from "node:perf_hooks";\n' },
  { rule: "not-to-test", file: "src/raft/odd.ts", text: 'import "./log.test.ts";\n' },
  {
    rule: "pages-import-what-runs-in-a-browser",
    file: "web/page.tsx",
    text: 'import "../src/cli/main.ts";\n',
  },
  { rule: "no-rule", file: "src/lab/novel/index.ts", text: "export const three = 3;\n" },
  { rule: "no-rule", file: "src/novel/index.ts", text: "export const three = 3;\n" },
];

for (const { rule, file, text } of VIOLATIONS) {
  test(`the import check reports ${rule} for ${file}: ${text.split("\n")[0]}`, async () => {
    const extra = {
      "src/lab/trace/index.ts": "export const one = 1;\n",
      "src/raft/log.test.ts": "export const test = 1;\n",
    };
    const { violations } = await checkTree({ ...VALID_TREE, ...extra, [file]: text });
    assert.ok(
      violations.some((violation) => violation.startsWith(`${rule}: `)),
      `only ${JSON.stringify(violations)}`,
    );
  });
}

test("product code may import a bundled package, but not a test tool or an undeclared package", async () => {
  const names = ["zod", "fast-check", "undeclared"];
  const imports = names.map((name) => `import "${name}";\n`).join("");
  const { violations } = await checkTree({
    "package.json": JSON.stringify({ devDependencies: { zod: "1.0.0", "fast-check": "1.0.0" } }),
    ...Object.fromEntries(names.map((name) => [`node_modules/${name}/index.js`, ""])),
    "src/cli/main.ts": imports,
    "src/cli/main.test.ts": imports,
  });
  assert.deepEqual(violations, [
    "no-development-package: src/cli/main.ts -> node_modules/fast-check/index.js",
    "no-development-package: src/cli/main.ts -> node_modules/undeclared/index.js",
  ]);
});

test("the import check fails if it finds no source files", async () => {
  const { violations, modules } = await checkTree({ "src/raft/readme.md": "nothing here\n" });
  assert.equal(modules, 0);
  assert.equal(violations.length, 1);
});

test("a file that dependency-cruiser did not read is a violation", async () => {
  const blind: typeof cruise = async (_files, options) => cruise([], options);
  const { violations } = await checkImports(treeOf(VALID_TREE), { cruiser: blind });
  assert.equal(
    violations.filter((violation) => violation.startsWith("unread: ")).length,
    Object.keys(VALID_TREE).length,
  );
});

/**
 * Lints a new tree with the rules of this project. Returns one line for each finding: the rule, the file, the message.
 */
function lintTree(files: Readonly<Record<string, string>>): string {
  const tree = treeOf(files);
  for (const name of ["biome.json", "scripts/lint"])
    cpSync(path.join(ROOT, name), path.join(tree, name), { recursive: true });
  const words = ["lint", "--error-on-warnings", "--reporter=github", "--vcs-enabled=false", "src"];
  return spawnSync(path.join(binaries, "biome"), words, { cwd: tree, encoding: "utf8" }).stdout;
}

for (const [use, rule] of [
  ["export const chance = Math.random();", "plugin"],
  ["export const now = Date.now();", "noRestrictedGlobals"],
  ["export const timer = setTimeout(() => {}, 1);", "noRestrictedGlobals"],
  ["export const later = async (work: unknown): Promise<unknown> => await work;", "plugin"],
  ['export { readFileSync } from "node:fs";', "noNodejsModules"],
] as const) {
  test(`the linter rejects this in pure folders only: ${use}`, () => {
    const folders = [...PURE_FOLDERS, "db/api", "cli"];
    const report = lintTree(Object.fromEntries(folders.map((folder) => [`src/${folder}/planted.ts`, `${use}\n`])));
    const found = report.matchAll(new RegExp(`^::error title=[^,]*${rule},file=[^,]*src/([\\w/]+)/planted.ts`, "gm"));
    const refused = new Set(Array.from(found, ([, folder]) => folder));
    assert.deepEqual(refused, new Set(PURE_FOLDERS), "`npm run fix` copies the list");
  });
}

test("the linter rejects a default export", () => {
  const report = lintTree({ "src/cli/unnamed.ts": "export default 1;\n" });
  assert.match(report, /noDefaultExport,file=[^,]*unnamed\.ts/);
});

test("tsconfig.pure.json includes every pure folder", () => {
  const words = ["-p", "tsconfig.pure.json", "--showConfig"];
  const { stdout } = spawnSync(tsc, words, { cwd: ROOT, encoding: "utf8" });
  const { include } = JSON.parse(stdout) as { readonly include: readonly string[] };
  assert.deepEqual(
    new Set(include),
    new Set(PURE_FOLDERS.map((folder) => `src/${folder}/**/*.ts`)),
    "`npm run fix` copies the list",
  );
});

test("Node's globals are type errors in pure folders", () => {
  const config = { extends: path.join(ROOT, "tsconfig.pure.json"), files: [], include: ["planted.mts"] };
  const names = ["process", "setTimeout", "console", "Buffer"];
  const planted = `export const one: number = 1;\nexport const all: unknown[] = [${names.join(", ")}];\n`;
  const tree = treeOf({ "tsconfig.json": JSON.stringify(config), "planted.mts": planted });
  const { stdout } = spawnSync(tsc, ["-p", tree], { encoding: "utf8" });
  const errors = stdout.trim().split("\n");
  assert.deepEqual(
    errors.map((error) => /Cannot find name '(\w+)'/.exec(error)?.[1] ?? error),
    names,
  );
});
