// Runs the test files that its arguments name. Each becomes a suite, so its hooks apply to its own tests only.
import { describe } from "node:test";
import { pathToFileURL } from "node:url";

for (const file of process.argv.splice(2)) void describe(file, () => import(pathToFileURL(file).href));
