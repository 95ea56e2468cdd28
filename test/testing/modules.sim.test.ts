// The modules of apps: each life has its own, they are collected with it, and they behave as under Node's loader.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import { test } from "node:test";
import { simulate } from "../../src/testing/index.ts";
import { heapBytes } from "../support/heap.ts";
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
  test(`as under Node: ${name}`, async () => {
    const file = write(files);
    const load = async () => (await import(file)).result;
    assert.deepEqual(await inApp(load), await load());
  });
}

for (const name of ["zod", "yaml", "jose", "commander", "fast-check", "ioredis"]) {
  test(`a copy of ${name} has the exports of the original`, async () => {
    const [copy, original] = [Object(await inApp(() => import(name))), await import(name)];
    assert.notEqual(copy, original);
    for (const key of Object.keys(original))
      if (key !== "module.exports" && key !== "__esModule") assert.equal(typeof copy[key], typeof original[key], key);
  });
}

test("import and require give one copy for each life of each app", () => {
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

test("the copies of earlier seeds are collected", async () => {
  const file = write({ "large.mjs": "export const large = new Array(1e6).fill(0.5);" });
  const before = heapBytes();
  await inApp(async () => (await import(file)).large.length, 25);
  assert.ok(heapBytes() - before < 60e6, "25 copies would take 200 MB");
});

test("the main of an entry file runs, however the file declares it", async () => {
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
