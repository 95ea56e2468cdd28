// The process that runs one row on one build. Its arguments are the row's name, a RowRequest as JSON, and the file for
// the results.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { ROWS } from "./rows.ts";

const [name, request = "", resultsFile = ""] = process.argv.slice(2);
const row = ROWS.find((each) => each.name === name) ?? assert.fail(`there is no row ${name}`);
// An exit, unlike a fatal signal, also stops the members.
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));
writeFileSync(resultsFile, JSON.stringify(await row.run(JSON.parse(request))));
process.exit(0); // an operation that hangs would keep the process alive
