import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { runProgram } from "../../../test/support/run-program.ts";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { startThread } from "./start-thread.ts";

const SOURCE = 'process.getBuiltinModule("node:worker_threads").parentPort.postMessage("100% #started")';

test("a thread starts if the working directory is deleted before or during its start", async () => {
  const program = `
    import { once } from "node:events";
    import { rmdirSync } from "node:fs";
    import { startThread } from ${JSON.stringify(import.meta.resolve("./start-thread.ts"))};
    const start = () => once(startThread(${JSON.stringify(SOURCE)}), "message");
    process.chdir(process.argv[1]);
    const starting = start();
    rmdirSync(process.argv[1]);
    console.log(String(await Promise.all([starting, start()])));`;
  const { stdout, stderr } = await runProgram(process.execPath, [
    "--input-type=module",
    "-e",
    program,
    temporaryDirectory(),
  ]);
  assert.equal(stdout, "100% #started,100% #started\n", stderr);
});

test("a thread does not run the modules that NODE_OPTIONS imports", async () => {
  const env = { NODE_OPTIONS: '--import ./a.js --no-warnings --import="./b c.js" "--import=./d e.js"' };
  assert.deepEqual(await once(startThread(SOURCE, { env }), "message"), ["100% #started"]);
});

test("a thread starts if NODE_OPTIONS has options that apply to the whole process", async () => {
  const env = { NODE_OPTIONS: "--import ./a.js --use-openssl-ca --title member" };
  assert.deepEqual(await once(startThread(SOURCE, { env }), "message"), ["100% #started"]);
});

test("a thread loads the resolver of Plug'n'Play, but no other preloaded module", async () => {
  const resolver = path.join(temporaryDirectory(), ".pnp.cjs");
  writeFileSync(resolver, SOURCE.replace("started", "preloaded"));
  for (const option of [`--require ${resolver}`, `-r "${resolver}"`, `--require=${resolver}`]) {
    const env = { NODE_OPTIONS: `--require ./missing.js ${option} --use-openssl-ca` };
    assert.deepEqual(await once(startThread(SOURCE, { env }), "message"), ["100% #preloaded"]);
  }
});
