// The bundles' own copy of lmdb's JavaScript.
//
// lmdb and its dependency msgpackr-extract have install scripts, and pnpm refuses to install those by default. The
// scripts only compile code for systems without a prebuilt binary. So the package depends on the binaries, which have
// no script.
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { build } from "esbuild";

/** The path that src/db/adapters/lmdb/load-lmdb.ts loads, relative to the bundled chunks. */
export const BUNDLED_LMDB = "./lmdb/index.cjs";

/** lmdb's CommonJS build turns its own path into a URL without escaping it, which fails if it contains `%` or `#`. */
const escapeOwnPath = {
  name: "escape-own-path",
  setup({ onLoad }) {
    onLoad({ filter: /\/lmdb\/dist\/index\.cjs$/ }, ({ path: file }) => {
      const source = readFileSync(file, "utf8");
      const unescaped = "'file:' + __filename";
      if (!source.includes(unescaped)) throw new Error(`lmdb no longer contains ${unescaped}: remove this plugin`);
      return { contents: source.replaceAll(unescaped, "require('node:url').pathToFileURL(__filename)") };
    });
  },
};

/** Writes the copy below `programs`, and resolves with esbuild's result. */
export async function bundleLmdb(programs, { root }) {
  const { name, version } = JSON.parse(readFileSync(path.join(root, "node_modules/lmdb/package.json"), "utf8"));
  const outfile = path.join(programs, BUNDLED_LMDB);
  const result = await build({
    stdin: { contents: 'module.exports = require("lmdb");', resolveDir: root },
    absWorkingDir: root,
    outfile,
    bundle: true,
    format: "cjs",
    platform: "node",
    target: "node26",
    // The store has its own encoding, so msgpackr needs no native code.
    define: { "process.env.MSGPACKR_NATIVE_ACCELERATION_DISABLED": "'true'" },
    external: ["msgpackr-extract", "bun:ffi"],
    plugins: [escapeOwnPath],
    legalComments: "none",
    metafile: true,
    logLevel: "warning",
  });
  // lmdb's loader derives the name of the binary's package from this file.
  writeFileSync(path.join(path.dirname(outfile), "package.json"), `${JSON.stringify({ name, version })}\n`);
  return result;
}
