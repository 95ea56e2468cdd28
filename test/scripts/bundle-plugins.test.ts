// The bundler's plugins and its pass over the programs (scripts/bundle/).
import assert from "node:assert/strict";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { build, type Plugin } from "esbuild";
import { withoutBuiltinImports } from "../../scripts/bundle/builtin-imports.mjs";
import { refuseUsing } from "../../scripts/bundle/refuse-using.mjs";

async function bundle(source: string, plugin: Plugin): Promise<string> {
  using directory = mkdtempDisposableSync(path.join(tmpdir(), "keelson-bundle-"));
  writeFileSync(path.join(directory.path, "entry.ts"), source);
  const { outputFiles } = await build({
    absWorkingDir: directory.path,
    entryPoints: ["entry.ts"],
    bundle: true,
    format: "esm",
    platform: "node",
    supported: { using: true },
    metafile: true,
    write: false,
    logLevel: "silent",
    plugins: [plugin],
  });
  return outputFiles.map(({ text }) => text).join("");
}

for (const keyword of ["using", "await using"]) {
  test(`\`${keyword}\` in the library fails the build, which names the source`, async () => {
    const source = `export async function run(open) { ${keyword} file = open(); }`;
    await assert.rejects(bundle(source, refuseUsing), /write try and finally in entry\.ts/);
  });
}

test("`using` in a string, or in a function that isn't bundled, is accepted", async () => {
  const source = 'function unused(open) { using file = open(); } export const advice = "using file = open();";';
  assert.match(await bundle(source, refuseUsing), /advice/);
});

test("imports of built-in modules become calls on the same lines, and a false match fails the build", () => {
  const call = 'globalThis.process.getBuiltinModule("fs")';
  const text = 'import fs, {\n  rm as remove\n} from "fs";\nimport * as all from "fs";\nimport a from "lmdb";';
  const imports = ["fs", "fs", "lmdb"].map((name) => ({ path: name, kind: "import-statement" }));
  assert.equal(
    withoutBuiltinImports(text, imports),
    `const fs = ${call};const {\n  rm: remove\n} = ${call};\nconst all = ${call};\nimport a from "lmdb";`,
  );
  assert.throws(() => withoutBuiltinImports('const example = `\nimport os from "os";\n`;', []), /esbuild lists \[\]/);
});
