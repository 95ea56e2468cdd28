// The shell's commands, on replicas in virtual time.
import assert from "node:assert/strict";
import { test } from "node:test";
import { VirtualHost } from "../../../src/course/runner/virtual-host.ts";
import { awaitCluster, runCommand } from "../../../src/course/shell/commands.ts";
import { type CommandResult, ShellWorld } from "../../../src/course/shell/shell-world.ts";
import { heapBytes } from "../../support/heap.ts";
import { DIALECTS, type DialectName } from "../planted/dialects.ts";
import { ownReplica, planted, type Replicas } from "../steps/virtual-steps.ts";

/** Runs commands that are separated by semicolons. FIRST stands for the ID of the first leader. */
function session(commands: string, replicas: Replicas, { size = 5, seed = 1 } = {}) {
  const problems: string[] = [];
  const results: CommandResult[] = [];
  const onProblem = ({ text }: { text: string }) => problems.push(text);
  const world = new ShellWorld<string>({ replicas: size, timeoutMs: 15_000, onProblem });
  function* script() {
    const started = yield* awaitCluster(world);
    for (const line of commands.replaceAll("FIRST", world.leader).split(";"))
      results.push(yield* runCommand(world, line, ["one", "two"]));
    return started;
  }
  world.run(script(), () => world.finish());
  new VirtualHost(world, { ...replicas(), seed: String(seed) }).drive(world);
  const output = results.map(({ status, text }) => (status === "failed" ? `! ${text}` : text));
  return { output: output.join("\n"), last: output.at(-1) ?? "", problems };
}

const CORRECT = [
  ...Object.keys(DIALECTS).map((name) => [name, planted(name as DialectName)] as const),
  ["3700kvstore", ownReplica] as const,
];

for (const [name, replicas] of CORRECT) {
  test(`shell requests survive partitions and leader failures: ${name}`, () => {
    for (const size of [3, 4, 5, 7]) {
      const commands = "put k a; partition leader; put k b; heal; get k; kill leader; get k";
      const { output, problems } = session(commands, replicas, { size, seed: size });
      assert.match(output, /^ok .*\npartitioned: .*\nok .*\nhealed .*\nb \(.*\nkilled .*\nb \(.*$/);
      assert.deepEqual(problems, []);
    }
  });
}

test("a direct get shows the stale read of an isolated leader", () => {
  const commands = "put k old; partition leader; put k new; get k @FIRST";
  assert.match(session(commands, planted("paper", "reads-without-majority")).last, /^old \(from 000\d\)$/);
  assert.match(session(commands, planted("paper")).last, /^! get failed: 000\d sent no valid response within 15\.0 s$/);
});

test("a direct request does not follow a redirect", () => {
  const { output } = session("put k v @0; put k v @1; put k v @2", planted("paper"), { size: 3 });
  assert.equal(output.match(/^! 000\d redirected to 000\d$/gm)?.length, 2, output);
});

test("a put without a response is indeterminate", () => {
  const withoutMajority = session("kill leader; kill leader; kill leader; put k v", planted("paper")).last;
  assert.match(withoutMajority, /^! indeterminate: .*no majority.*may or may not take effect$/);
  assert.match(session("partition leader; put k v @FIRST", planted("paper")).last, /^! indeterminate: /);
  assert.match(session("put k v", planted("paper", "never-answers-puts")).last, /^! indeterminate: .*no valid resp/);
});

test("a put that was dropped during an election is repeated, with a warning", () => {
  const { last } = session("kill leader; put k v", planted("paper", "loser-forgets-requests"), { seed: 2 });
  assert.match(last, /^ok \(.*a copy sent to 000\d got no response, and may take effect too\)$/);
});

test("a request before the first election also gets the rest of that election's timeout", () => {
  const { output } = session("put k v; put k v", planted("paper", "ignores-votes"));
  assert.match(output, /^! .* within 2[34]\.\d s.*\n! .* within 15\.0 s/);
});

test("a repeated protocol violation is reported once per command", () => {
  const { last, problems } = session("put k v; get k", planted("paper", "omits-value"));
  assert.match(last, /^! get failed/);
  assert.equal(problems.length, 1);
  assert.match(problems.join(), /^sent an invalid message: .*without a "value"/);
});

for (const [commands, expected] of [
  ["gte k", /^! unknown command "gte"; did you mean get\?$/],
  ["SET k v", /^! unknown command "SET"; did you mean put\?$/],
  ["EXIT", /^$/],
  ["help", /no backslash escapes/],
  [`put k '{"a": 1}'; get k`, /^\{"a": 1\} \(/],
  ["constructor", /^! unknown command "constructor"; the commands are put, .* and quit$/],
  ["put k", /^! usage: put KEY VALUE \[@ID\]$/],
  ["put k two words", /^! usage: .*quote a key or value/],
  ['put k "two words', /^! a word that begins with " must also end with "$/],
  [`put 'a key' "it's é"; get "a key"`, /^it's é \(/],
  ["put k @0001", /^! usage: put/],
  ["put k '@0001'; get k", /^@0001 \(/],
  ["get missing", /^"" \(/],
  [`put k ${"é".repeat(40_000)}`, /^! the put does not fit into a UDP datagram/],
  ["get k @", /^! there is no replica ""/],
  ["kill 5", /^! there is no replica "5"; use leader, or an ID from 0000 to 0004$/],
  ["kill 1; kill 0001", /^! 0001 is not running$/],
  ["kill 0; kill 1; kill 2; kill 3; kill 4; put k v", /^! no replica is running/],
  ["partition 0 1 2 3 4", /^! a partition needs a replica on the other side$/],
  ["kill 1; partition 3 2; status", /^4 replicas .*\n0001 {2}killed\n.*partitioned: 0002 0003 \| 0000 0001 0004$/s],
  ["log 1", /^two$/],
  ["log 0", /^! usage: log/],
] as const) {
  test(`shell input: ${commands.slice(0, 50)}`, () => {
    assert.match(session(commands, planted("paper")).last, expected);
  });
}

test("the shell's memory use does not grow with the number of requests", () => {
  const requests = 10_000;
  const world = new ShellWorld<string>({ replicas: 3, timeoutMs: 15_000, onProblem: ({ text }) => assert.fail(text) });
  function* heapBytesAfterGets() {
    for (let sent = 0; sent < requests; sent++) assert.equal((yield* runCommand(world, "get k", [])).status, "ok");
    return heapBytes();
  }
  let bytesPerRequest = Number.POSITIVE_INFINITY;
  function* script() {
    const started = yield* awaitCluster(world);
    const before = yield* heapBytesAfterGets();
    const after = yield* heapBytesAfterGets();
    bytesPerRequest = (after - before) / requests;
    return started;
  }
  world.run(script(), () => world.finish());
  new VirtualHost(world, { ...ownReplica(), seed: "1" }).drive(world);
  assert.ok(bytesPerRequest < 100, `the heap grew by ${bytesPerRequest} bytes per request`);
});
