// Fails if Node.js has a global, a built-in module or a member of one that node-apis.txt does not classify. A new API
// may read the real clock, or share state among apps, and keelson/testing would then pass a broken application.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { builtinModules } from "node:module";
import { test } from "node:test";
import { simulate } from "../../src/testing/index.ts";

/** Private names, constants, and what every function has. */
const IGNORED = /^(_.*|[A-Z\d]+_.*|length|name|prototype|constructor|arguments|caller)$/;

/** Maps "OWNER.MEMBER" to its class. "OWNER.*" stands for all members. */
function readClasses(): ReadonlyMap<string, string> {
  const classes = new Map<string, string>();
  let section = "";
  for (const line of readFileSync(new URL("node-apis.txt", import.meta.url), "utf8").split("\n")) {
    const [owner = "", ...members] = line.replace(/#.*/, "").trim().split(/\s+/);
    if (owner.startsWith("[")) section = owner.slice(1, -1);
    for (const member of members) {
      assert.ok(!classes.has(`${owner}.${member}`), `${owner}.${member} is listed twice`);
      classes.set(`${owner}.${member}`, section);
    }
  }
  return classes;
}

/** Maps "OWNER.MEMBER" to its current value, or to its getter. The members of a class include those of its instances. */
function listApis(classes: ReadonlyMap<string, string>): ReadonlyMap<string, unknown> {
  const modules = builtinModules
    .filter((name) => !IGNORED.test(name))
    .map((name) => name.replace(/^(node:)?/, "node:"));
  const owners: readonly (readonly [string, () => unknown])[] = [
    ...Object.getOwnPropertyNames(globalThis).map((name) => [name, () => Reflect.get(globalThis, name)] as const),
    ...modules.map((name) => [name, () => process.getBuiltinModule(name)] as const),
    ["Temporal.Now", () => globalThis.Temporal?.Now],
  ];
  const apis = new Map<string, unknown>();
  for (const [name, load] of owners) {
    // Some of these print a warning, or change the process, when they are loaded.
    if (classes.has(`${name}.*`) || IGNORED.test(name)) continue;
    const owner = load();
    if (Object(owner) !== owner) continue;
    if (name.startsWith("node:")) apis.set(`modules.${name}`, undefined);
    const inherited = typeof owner === "function" ? owner.prototype : Object.getPrototypeOf(owner);
    for (const holder of [inherited === Object.prototype ? undefined : inherited, owner])
      for (const [member, { value, get }] of Object.entries(Object.getOwnPropertyDescriptors(holder ?? {})))
        if (
          !IGNORED.test(member) &&
          !/^(number|string)$/.test(typeof value) &&
          !(name === "globalThis" && classes.has(`${member}.*`))
        )
          apis.set(`${name}.${member}`, value ?? get);
  }
  return apis;
}

const classes = readClasses();

test("every global, built-in module and member of this Node.js is classified", () => {
  const unclassified = [...listApis(classes).keys()].filter((api) => !classes.has(api));
  assert.deepEqual(unclassified, [], `classify these in test/testing/node-apis.txt: ${unclassified.join(" ")}`);
});

test("every function that a run replaces is classified as simulated or blocked", async () => {
  listApis(classes); // a lazy getter replaces itself when it is first read
  const real = listApis(classes);
  let replaced: readonly string[] = [];
  await simulate({ seeds: 1 }, () => {
    const changed = [...listApis(classes)].filter(
      ([api, value]) => typeof value === "function" && value !== real.get(api),
    );
    replaced = changed.map(([api]) => api).filter((api) => real.has(api));
  });
  assert.ok(replaced.includes("Date.now"));
  assert.deepEqual(
    replaced.filter((api) => !["simulated", "blocked"].includes(classes.get(api) ?? "")),
    [],
  );
});
