// A step of `npm run fix`. Copies the list of pure (I/O-free) folders from import-rules.ts into the linter and compiler
// configurations, which cannot import it.
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { PURE_FOLDERS } from "./import-rules.ts";

const root = path.dirname(import.meta.dirname);

replaceIn("biome.json", /"src\/\{.*?\}\/\*\*\/\*\.ts"/, JSON.stringify(`src/{${PURE_FOLDERS.join(",")}}/**/*.ts`));
const patterns = PURE_FOLDERS.map((folder) => `\n    "src/${folder}/**/*.ts"`);
replaceIn("tsconfig.pure.json", /"include": \[.*?\]/s, `"include": [${patterns.join(",")}\n  ]`);

function replaceIn(name: string, old: RegExp, text: string): void {
  const file = path.join(root, name);
  const before = readFileSync(file, "utf8");
  if (!old.test(before)) throw new Error(`${name}: found no list of the pure folders`);
  const after = before.replace(old, text);
  if (after !== before) writeFileSync(file, after);
}
