// A pass over the bundled programs: imports of Node's built-in modules become calls of getBuiltinModule.
//
// For an import, Node reads every export of the module, and some exports are getters that load further modules:
// `process.stdin`, `fs.promises`. Packages such as commander import these modules, so our sources can't avoid that.
// This saves about 15 ms of CPU per `get`. It also lets a module run as a script (main.mjs). The library omits it.
//
// esbuild has no option for this. A plugin that puts a CommonJS module in between starts no faster than the imports,
// and TypeScript's parser would add four seconds to each build. So the statements are matched as text, and the matches
// are checked against esbuild's own list of imports.
import { isBuiltin } from "node:module";

const IMPORT = /^import (?:(?:\* as )?(\w+)?(?:, )?(\{[^}]*\})? from )?"([\w:/]+)";$/gm;

/**
 * `import fs, { a as b } from "fs"` becomes `const fs = …; const { a: b } = …`. Line numbers don't change. Throws if
 * the matches differ from `imports`, the file's list in the metafile.
 */
export function withoutBuiltinImports(text, imports) {
  const matched = [];
  const rewritten = text.replaceAll(IMPORT, (statement, whole, list, module) => {
    if (!isBuiltin(module)) return statement;
    matched.push(module);
    const patterns = [whole, list?.replaceAll(" as ", ": ")].filter((pattern) => pattern !== undefined);
    return patterns.map((pattern) => `const ${pattern} = globalThis.process.getBuiltinModule("${module}");`).join("");
  });
  const listed = imports
    .filter(({ kind, path }) => kind === "import-statement" && isBuiltin(path))
    .map(({ path }) => path);
  if (matched.join() !== listed.join())
    throw new Error(`matched imports of [${matched}], but esbuild lists [${listed}]`);
  return rewritten;
}
