// Tests the module loader for apps. Each app process gets its own modules, which are garbage-collected with it and
// behave as they do under Node's loader.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import { type TestContext, test } from "node:test";
import { simulate } from "../../src/testing/index.ts";
import { heapBytes } from "../support/heap.ts";
import { ROOT } from "../support/repository.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

/** Returns the path of the first file. */
function write(files: Record<string, string>): string {
  const folder = temporaryDirectory();
  for (const [name, text] of Object.entries(files)) writeFileSync(path.join(folder, name), text);
  return path.join(folder, Object.keys(files)[0] ?? "");
}

async function inApp(act: () => Promise<unknown>, seeds = 1): Promise<unknown> {
  let result: unknown = "unfinished";
  await simulate({ seeds }, (sim) => {
    sim.app("w", async () => (result = await act()));
    return sim.sleep(100);
  });
  return result;
}

const CASES: Record<string, Record<string, string>> = {
  "live bindings": {
    "a.mjs": 'import { n, add as plus } from "./b.mjs"\nplus(); export const result = [n, { n }, ((n) => n)(5)];',
    "b.mjs": "export let n = 0; export function add() { n++ }",
  },
  "a cycle": {
    "a.mjs": 'export { result } from "./b.mjs"; export function early() { return "hoisted" }',
    "b.mjs": 'import { early } from "./a.mjs"; export const result = early();',
  },
  "all forms of export": {
    "a.mjs":
      'import * as all from "./b.mjs"; import f, { c } from "./b.mjs"; export const result = [Object.keys(all).sort(), f(), c.default, all["x y"]];',
    "b.mjs":
      'export * from "./c.mjs"; export * as c from "./c.mjs"; export default function () { return 1 }\n[0].at(0)',
    "c.mjs": 'export const { p, q: [r = 2], ...s } = { p: 1, q: [] }; export { r as "x y" }; export default (3, 4)',
  },
  "await at the top level": {
    "a.mjs":
      'import { log } from "./log.mjs"; import "./slow.mjs"; import "./fast.mjs"; export const result = [...log];',
    "log.mjs": "export const log = [];",
    "slow.mjs": 'import { log } from "./log.mjs"; await new Promise((go) => setTimeout(go, 1)); log.push("slow");',
    "fast.mjs": 'import { log } from "./log.mjs"; log.push("fast");',
  },
  "CommonJS, JSON and TypeScript": {
    "a.mts":
      'import b, { name } from "./b.cjs"; export const result: unknown = [name, b.json, b.esm, await b.late(), import.meta.url];',
    "b.cjs":
      '#!/bin/x\nexports.name = __filename; this.json = require("./c"); exports.esm = require("./d.mjs").d; exports.late = async () => (await import("./d.mjs")).d;',
    "c.json": '\uFEFF{ "c": 1 }',
    "d.mjs": "export const d = 2;",
  },
  "a package of modules": {
    "a.js":
      'import Anonymous from "./b.js"; import "./c.js"; export const result = [Anonymous.name, (await import("data:text/javascript,export default 1")).default];',
    "b.js": "export default class {}",
    "c.js": "await (async () => {})();",
    "package.json": '{ "type": "module" }',
  },
  errors: {
    "a.mjs":
      'const of = (name) => import(name).catch((error) => error.code ?? error.name); export const result = [await of("./none.mjs"), await of("./bad.mjs"), await of("./throws.mjs"), await of("./throws.mjs")];',
    "bad.mjs": "export export",
    "throws.mjs": "throw new RangeError();",
  },
  "line numbers": {
    "a.mjs": 'import {\nsep\n} from "node:path";\nexport const result = /a.mjs:\\d+:/.exec(new Error().stack)[0];',
  },
};

for (const [name, files] of Object.entries(CASES)) {
  test(`the app module loader matches Node: ${name}`, async () => {
    const file = write(files);
    const load = async () => (await import(file)).result;
    assert.deepEqual(await inApp(load), await load());
  });
}

for (const name of ["zod", "yaml", "jose", "commander", "fast-check", "ioredis"]) {
  test(`an app's copy of the package ${name} has the same exports as the original`, async () => {
    const [copy, original] = [Object(await inApp(() => import(name))), await import(name)];
    assert.notEqual(copy, original);
    for (const key of Object.keys(original))
      if (key !== "module.exports" && key !== "__esModule") assert.equal(typeof copy[key], typeof original[key], key);
  });
}

test("import and require share one module instance per app, which is reset on restart", () => {
  const file = write({ "counter.cjs": "let n = 0; exports.next = () => ++n;" });
  return simulate({ seeds: 2 }, async (sim) => {
    const seen: string[] = [];
    for (const name of ["a", "b"])
      sim.app(name, async () =>
        seen.push(`${(await import(file)).next()} ${createRequire(import.meta.url)(file).next()}`),
      );
    await sim.sleep(100);
    sim.inflict({ kind: "crash", target: "a", ms: 10 });
    await sim.sleep(100);
    assert.deepEqual(seen, ["1 2", "1 2", "1 2"]);
  });
});

test("module copies from earlier seeds are garbage-collected", async () => {
  const file = write({ "large.mjs": "export const large = new Array(1e6).fill(0.5);" });
  const before = heapBytes();
  await inApp(async () => (await import(file)).large.length, 25);
  assert.ok(heapBytes() - before < 60e6, "25 copies would take 200 MB");
});

test("an entry file's main function runs with each common way of declaring it", async () => {
  const entries = {
    "compiled.cjs": "exports.__esModule = true; exports.default = main;",
    "main.cjs": "if (require.main === module) main();",
    "argv.mjs": "if (process.argv[1] === import.meta.filename) main();",
    "meta.mjs": "if (import.meta.main) main();",
  };
  for (const [name, text] of Object.entries(entries)) {
    const file = write({ [name]: `${text} function main(_, __) { throw new Error("it ran") }` });
    const simulation = simulate({ seeds: 1 }, (sim) => {
      sim.app("w", file);
      return sim.sleep(100);
    });
    await assert.rejects(simulation, /fails: it ran/, name);
  }
});

/** Collects the warnings of the test from now on. */
function warningsOf(t: TestContext): () => string[] {
  const { mock } = t.mock.method(process, "emitWarning", () => undefined);
  return () => mock.calls.map((call) => String(call.arguments[0]));
}

/** Runs the first file in a process of its own, where `simulate` is a global. Returns its output. */
function outputOf(files: Record<string, string>, flags: readonly string[]): string {
  const library = JSON.stringify(import.meta.resolve("../../src/testing/index.ts"));
  const file = write({ ...files, "global.mjs": `globalThis.simulate = (await import(${library})).simulate;` });
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  const options = { cwd: path.dirname(file), env, encoding: "utf8" } as const;
  return execFileSync(process.execPath, ["--import=./global.mjs", ...flags, file], options);
}

const MAILERS = {
  "mailer.mjs": "export const sent = [];",
  "mailer.cjs": "exports.sent = [];",
  "mailer.mts": "export const sent: string[] = [];",
  "mailer.json": "[]",
};

for (const [name, text] of Object.entries(MAILERS)) {
  test(`an app that loads ${name} causes one warning, only if the test also loaded it`, async (t) => {
    const file = write({ [name]: text });
    const load = () => (name.endsWith(".json") ? import(file, { with: { type: "json" } }) : import(file));
    const warnings = warningsOf(t);
    await inApp(load, 2);
    assert.deepEqual(warnings(), []);
    await load();
    await inApp(load, 2);
    await inApp(load);
    assert.equal(warnings().length, 1);
    assert.ok(warnings()[0]?.includes(`the test has loaded ${path.relative("", file)}, but each app`), warnings()[0]);
  });
}

test("a package loaded by both the test and an app causes no warning", async (t) => {
  await import("yaml");
  const warnings = warningsOf(t);
  await inApp(() => import("yaml"));
  assert.deepEqual(warnings(), []);
});

test("a failure report mentions module copies only if the test also loaded the module", async () => {
  const file = write({ "mailer.mjs": "export const sent = [];" });
  const fail = () => inApp(() => import(file).then(() => assert.fail("no mail")));
  await assert.rejects(fail(), ({ message }: Error) => !message.includes("its own copy"));
  await import(file);
  await assert.rejects(
    fail(),
    /fails: no mail.*\nnote: the test has loaded \S+mailer\.mjs, but each app loads its own/s,
  );
});

test("the module copy warning is printed even if the test exits immediately", () => {
  const files = {
    "test.mjs": `import "./both.mjs"; process.on("warning", ({ message }) => console.log(message));
      await simulate({ seeds: 1 }, (sim) => { sim.app("w", "both.mjs"); return sim.sleep(100); });
      process.exit();`,
    "both.mjs": "",
  };
  assert.match(outputOf(files, ["--no-warnings"]), /the test has loaded both\.mjs/);
});

test("listing loaded modules preserves code coverage and does not pause at a debugger statement", () => {
  const files = {
    "a.test.mjs": `import { sign } from "./sign.mjs"; import "./both.mjs"; sign(1);
      await simulate({ seeds: 1 }, (sim) => { sim.app("w", "both.mjs"); return sim.sleep(100); });
      gc(); await new Promise(setImmediate); debugger;`,
    "both.mjs": "",
    "sign.mjs": "export function sign(n) {\n  if (n < 0) {\n    return -1;\n  }\n  return 1;\n}\n",
  };
  const flags = [
    "--expose-gc",
    "--test",
    "--test-reporter=tap",
    "--experimental-test-coverage",
    "--test-coverage-include=sign.mjs",
  ];
  assert.match(outputOf(files, flags), /the test has loaded both\.mjs.*sign\.mjs[ |\d.]+\| 3-4/s);
});

/** Each `line()` must return the number that is written beside it. */
const UNERASABLE = `// A comment.
import type { Unused } from "./nowhere.ts";

enum Kind {
  Plain,

  Urgent = "urgent",
}
interface Erased {
  field: Unused;
}
const line = (): number => Number(/mts:(\\d+)/.exec(String(new Error().stack?.split("\\n")[2]))?.[1]);
class Visits {
  early(): number {
    return (
      line());
  }
  constructor(
    private readonly kind: Kind,
    readonly late = [line(), 20],
  ) {}

  text(): string {
    return (
      \`\${this.kind}
\${/\`/.source}\`
    );
  }
}
const visits = new Visits(Kind.Urgent);
const chained = [0]
  .map(() => 0)

  .map(() => [line(), 34]);
export const text = visits.text();
export const lines = [[visits.early(), 16], visits.late, ...chained, [line(), 36]];
`;

/** Makes a new directory with these packages the working directory of the test. */
function workWith(t: TestContext, packages: Record<string, string>): void {
  const [before, folder] = [process.cwd(), temporaryDirectory()];
  mkdirSync(path.join(folder, "node_modules"));
  for (const [name, installed] of Object.entries(packages))
    symlinkSync(path.join(ROOT, "node_modules", installed), path.join(folder, "node_modules", name));
  process.chdir(folder);
  t.after(() => process.chdir(before));
}

const COMPILERS = {
  typescript: { typescript: "typescript" },
  "esbuild and TypeScript 7": { typescript: "typescript-7", esbuild: "esbuild" },
};

for (const [name, packages] of Object.entries(COMPILERS)) {
  test(`enums and parameter properties keep their line numbers with ${name}`, async (t) => {
    workWith(t, packages);
    const file = write({ "visits.mts": UNERASABLE });
    const { text, lines } = Object(await inApp(() => import(file)));
    assert.equal(text, "urgent\n`");
    assert.equal(lines.length, 4);
    for (const [actual, expected] of lines) assert.equal(actual, expected);
  });
}

test("a compiled field may use a parameter property", async () => {
  const file = write({ "twice.mts": "export class Twice { twice = 2 * this.n; constructor(private n: number) {} }" });
  assert.equal(new (Object(await inApp(() => import(file))).Twice)(4).twice, 8);
});

test("without a compiler, the error names the file and what to install", async (t) => {
  workWith(t, {});
  const file = write({ "visits.mts": UNERASABLE });
  const simulation = simulate({ seeds: 1 }, (sim) => {
    sim.app("w", file);
    return sim.sleep(100);
  });
  await assert.rejects(simulation, /cannot load \S+visits\.mts without a compiler: .*enum.* Install esbuild/);
});

test("a test loader's source map does not change line numbers in an app's modules", () => {
  const files = {
    // Like tsx, the loader drops the empty lines, and adds a source map.
    "test.mjs": `import { registerHooks } from "node:module";
      const map = btoa(JSON.stringify({ version: 3, sources: ["put.mjs"], names: [], mappings: "AAAA" }));
      const source = "export default () => {};\\n//# sourceMapping" + "URL=data:application/json;base64," + map;
      const load = (url, context, next) => ({ ...next(url, context), ...(url.endsWith("put.mjs") && { source }) });
      registerHooks({ load });
      await import("./put.mjs");
      const body = (sim) => { sim.app("w", "put.mjs"); return sim.sleep(1000); };
      await simulate({ seeds: 1 }, body).catch(({ message }) => console.log(message));`,
    "put.mjs": '\n\nexport default () => { throw new Error("planted") };',
  };
  assert.match(outputOf(files, ["--enable-source-maps"]), /throws Error: planted +put\.mjs:3\n/);
});
