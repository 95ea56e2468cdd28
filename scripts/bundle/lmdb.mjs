// The package's own copy of lmdb's JavaScript.
//
// lmdb and its dependency msgpackr-extract have install scripts, and pnpm refuses to install those by default. The scripts
// only compile code for systems without a prebuilt binary. So the package depends on the binaries, which have no script.
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { build } from "esbuild";

/** From the programs' chunks, for src/db/adapters/lmdb/lmdb-file.ts. */
export const BUNDLED_LMDB = "./lmdb/index.cjs";

/** Writes the copy below `programs`, and resolves with esbuild's result. */
export async function bundleLmdb(programs, { root }) {
  const { name, version } = JSON.parse(readFileSync(path.join(root, "node_modules/lmdb/package.json"), "utf8"));
  const outfile = path.join(programs, BUNDLED_LMDB);
  const contents = `try {
    module.exports = require("lmdb");
  } catch (cause) {
    const installed = require("node:module").createRequire(__filename);
    try {
      installed.resolve("lmdb");
    } catch {
      const advice = "install the optional dependencies of keelson, or compile lmdb with: npm install lmdb@${version}";
      throw new Error("cannot load the binary of lmdb: " + cause.message.split("\\n")[0] + "; " + advice, { cause });
    }
    module.exports = installed("lmdb");
  }`;
  const result = await build({
    stdin: { contents, resolveDir: root },
    absWorkingDir: root,
    outfile,
    bundle: true,
    format: "cjs",
    platform: "node",
    target: "node24",
    // The store has its own encoding, so msgpackr needs no native code.
    define: { "process.env.MSGPACKR_NATIVE_ACCELERATION_DISABLED": "'true'" },
    external: ["msgpackr-extract", "bun:ffi"],
    legalComments: "none",
    metafile: true,
    logLevel: "warning",
  });
  // lmdb's loader derives the name of the binary's package from this file.
  writeFileSync(path.join(path.dirname(outfile), "package.json"), `${JSON.stringify({ name, version })}\n`);
  return result;
}
