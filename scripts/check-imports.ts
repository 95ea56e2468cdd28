// The import check of `npm run check`. Prints one line per violation, and exits with status 1 if there are any.
import path from "node:path";
import { checkImports } from "./import-rules.ts";

const { violations, modules } = await checkImports(path.dirname(import.meta.dirname));
for (const violation of violations) console.error(violation);
console.error(`${modules} modules, ${violations.length} violations`);
if (violations.length > 0) process.exitCode = 1;
