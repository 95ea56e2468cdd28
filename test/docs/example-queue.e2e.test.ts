// Runs the program in the README of examples/queue as real processes, and kills them.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Client } from "../../src/index.ts";
import { eventually } from "../support/eventually.ts";
import { serveMember } from "../support/memory-host.ts";
import { RunningProgram } from "../support/run-program.ts";
import { codeBlock, type Edit, writeEdited } from "./example-code.ts";

const SOURCES = import.meta.resolve("../testing/package-sources.ts");
const SHORT_TTL: Edit = ["concurrency: 4", "concurrency: 4, ttlSeconds: 2, attemptsMax: 3"];

function startWorker(address: string, edits: readonly Edit[] = []): RunningProgram {
  const code = codeBlock("examples/queue/README.md", "A task queue");
  const queue = import.meta.resolve("../../examples/queue/queue.js");
  const file = writeEdited(code, [["127.0.0.1:2379", address], ["./queue.js", queue], ...edits], "worker.mjs");
  return new RunningProgram(process.execPath, ["--import", SOURCES, file]);
}

const withHandler = (body: string): Edit => [
  /const send = .*/,
  `const send = async (_, { id, attempt }) => { ${body} };`,
];

async function isDrained(client: Client): Promise<boolean> {
  return (await client.get("queues/mail/tasks/", { prefix: true })).count === 0;
}

test("the queue's README program sends each mail once, and exits on SIGTERM", async () => {
  await using served = await serveMember();
  await using worker = startWorker(served.address);
  await worker.prints("follow-up/ada");
  assert.equal(await worker.stop("SIGTERM"), 0);
  assert.equal(
    worker.output,
    'welcome/ada: sending "Welcome" to ada\nfollow-up/ada: sending "Any questions?" to ada\n',
  );
});

test("another worker finishes the tasks of a killed worker", async () => {
  await using served = await serveMember();
  await using client = new Client({ endpoints: served.address });
  await using killed = startWorker(served.address, [
    SHORT_TTL,
    withHandler("console.log(id); await new Promise(() => {});"),
  ]);
  await killed.prints(/welcome.*follow-up|follow-up.*welcome/s);
  await using survivor = startWorker(served.address, [withHandler("console.log(id, attempt);")]);
  await killed.stop("SIGKILL");
  await eventually("the tasks are finished", () => isDrained(client));
  assert.equal(await survivor.stop("SIGTERM"), 0);
  assert.deepEqual(survivor.output.trim().split("\n").sort(), ["follow-up/ada 2", "welcome/ada 2"]);
});

test("a task that kills each of its workers becomes a dead letter", async () => {
  await using served = await serveMember();
  await using client = new Client({ endpoints: served.address });
  const edits = [SHORT_TTL, withHandler('if (id === "welcome/ada") process.kill(process.pid, "SIGKILL");')];
  for (let attempt = 1; attempt <= 3; attempt++) {
    await using worker = startWorker(served.address, edits);
    await eventually("the worker is killed", () => worker.hasEnded);
    assert.equal(await worker.ended(), null, worker.output);
  }
  await using worker = startWorker(served.address, edits);
  await eventually("no task is left", () => isDrained(client));
  const { kvs } = await client.get("queues/mail/dead/", { prefix: true });
  assert.deepEqual(
    kvs.map((kv) => kv.json()),
    [{ payload: { to: "ada", subject: "Welcome" }, attempts: 3, error: "the attempt did not finish" }],
  );
  assert.equal(await worker.stop("SIGTERM"), 0);
});
