// A change to the bundled code of the programs: imports of Node's built-in modules become calls of getBuiltinModule.
//
// For an import, Node reads every export of the module, and some exports are getters that load further modules: `process.stdin`, `fs.promises`.
// Packages such as commander import them, so this can't be avoided in our sources, and esbuild has no option for it.
// It saves about 15 ms of CPU, an eighth of `keelson get` (docs/dependencies.md). The library is bundled without it.
import { isBuiltin } from "node:module";

/** `import fs, { a as b } from "fs"` becomes `const fs = …; const { a: b } = …`. Line numbers don't change. */
export function withoutBuiltinImports(text) {
  return text.replaceAll(/^import ([^;]+) from "([\w:/]+)";$/gm, (statement, names, module) => {
    if (!isBuiltin(module)) return statement;
    const [, whole, list] = /^(?:\* as )?(\w+)?,?\s*(\{[^}]*\})?$/.exec(names);
    const call = `globalThis.process.getBuiltinModule("${module}");`;
    return `${whole ? `const ${whole} = ${call}` : ""}${list ? `const ${list.replaceAll(" as ", ": ")} = ${call}` : ""}`;
  });
}
