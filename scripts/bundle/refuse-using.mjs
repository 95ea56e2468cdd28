// An esbuild plugin that keeps `using` out of the library.
//
// An application may bundle the library with esbuild, for a target such as `node24` or `es2022`. esbuild's translation
// of `using` for those targets is faulty: it keeps a block's exception in a variable that it never clears. If a loop
// catches the exception and enters the block again, leaving the block throws the old exception once more.
import { readFileSync } from "node:fs";
import path from "node:path";
import { transformSync } from "esbuild";

/**
 * Fails the build if its output has a `using` declaration, and names the sources. Code that the bundler has dropped
 * doesn't count. Needs the options `write: false`, `metafile: true` and `supported: { using: true }`.
 * @type {import("esbuild").Plugin}
 */
export const refuseUsing = {
  name: "refuse-using",
  setup({ onEnd, initialOptions: { absWorkingDir = "." } }) {
    onEnd(({ outputFiles = [], metafile }) => {
      if (!outputFiles.some(({ text }) => hasUsing(text))) return undefined;
      const sources = Object.values(metafile.outputs)
        .flatMap(({ inputs }) => Object.keys(inputs))
        .filter((file) => hasUsing(readFileSync(path.resolve(absWorkingDir, file), "utf8")));
      return { errors: [{ text: `the library can't have \`using\`: write try and finally in ${sources.join(", ")}` }] };
    });
  },
};

/** Uses esbuild's parser, so that the word `using` in a comment or a string is ignored. */
function hasUsing(code) {
  const compile = (using) => transformSync(code, { loader: "ts", supported: { using } }).code;
  return code.includes("using") && compile(true) !== compile(false);
}
