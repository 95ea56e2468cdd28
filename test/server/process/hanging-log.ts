// Simulates a hung log file with blocking writes to a pipe that has no reader. Exits with status 7.

import { constants, openSync } from "node:fs";
import { writeLastLinesAtExit } from "../../../src/server/log/log.ts";
import { LogOutput } from "../../../src/server/log/log-output.ts";

const fd = openSync(process.argv[2] ?? "", constants.O_RDWR);
const output = new LogOutput({ fd, isNonBlocking: false }, { recovered: () => undefined });
writeLastLinesAtExit(output);
output.write(`${"x".repeat(200_000)}\n`);
setImmediate(() => {
  process.stdout.write("still running\n");
  void output.written().then(() => process.exit(7));
});
