// The replica's process: its environment and its arguments. Its messages are tested without a process.
import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { eventually } from "../../../test/support/eventually.ts";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { parseReplicaLine } from "../../lab/trace/index.ts";

const program = fileURLToPath(new URL("main.ts", import.meta.url));
const root = temporaryDirectory();

test("the replica process sends hello, uses the configured log and state directories, and exits on SIGTERM", async () => {
  const simulator = createSocket("udp4").bind(0, "127.0.0.1");
  await once(simulator, "listening");
  const [logs, state] = [path.join(root, "logs"), path.join(root, "state")];
  const replica = start([String(simulator.address().port), "0001", "0002", "0000"], {
    KEELSON_REPLICA_LOG: logs,
    KEELSON_STATE_DIR: state,
  });
  const output = outputOf(replica);
  const [datagram] = await once(simulator, "message");
  const log = path.join(logs, "0001.log");
  // The replica writes its first log line after sending hello.
  await eventually("the replica has written its log", () => readFileSync(log, "latin1") !== "");
  replica.kill("SIGTERM");
  const [, signal] = await once(replica, "close");
  simulator.close();
  assert.deepEqual(JSON.parse(String(datagram)), { src: "0001", dst: "FFFF", leader: "FFFF", type: "hello" });
  assert.equal(signal, "SIGTERM");
  assert.equal(output.text, "");
  assert.match(readFileSync(log, "latin1"), /^\d+\.\d{3} follower in term 0, leader unknown\n$/);
  assert.match(readFileSync(path.join(state, "state.jsonl"), "latin1"), /^\{"keelson":"course-state",.*\n$/);
});

test("the replica process prints its debug log and trace state lines to stdout when configured", async () => {
  const simulator = createSocket("udp4").bind(0, "127.0.0.1");
  await once(simulator, "listening");
  const replica = start([String(simulator.address().port), "0001", "0002", "0000"], {
    KEELSON_REPLICA_LOG: "-",
    KEELSON_TRACE: "1",
  });
  const output = outputOf(replica);
  while (output.text.split("\n").length < 3) await once(replica.stdout ?? replica, "data");
  replica.kill("SIGTERM");
  await once(replica, "close");
  simulator.close();
  const [log = "", state = ""] = output.text.split("\n");
  assert.match(log, /^\d+\.\d{3} follower in term 0, leader unknown$/);
  assert.equal(parseReplicaLine(state, { replica: "0001", at: 0 })?.kind, "event");
});

test("by default, the replica process prints role and term changes but not requests", async () => {
  const simulator = createSocket("udp4").bind(0, "127.0.0.1");
  await once(simulator, "listening");
  const ports = new Map<string, number>();
  let isAnswered = false;
  simulator.on("message", (datagram, { port }) => {
    const { src, dst, type } = JSON.parse(String(datagram));
    ports.set(src, port);
    isAnswered ||= type === "ok";
    const receiver = ports.get(dst);
    if (receiver !== undefined) simulator.send(datagram, receiver, "127.0.0.1");
  });
  const port = String(simulator.address().port);
  const replicas = [start([port, "0000", "0001"], {}), start([port, "0001", "0000"], {})];
  const outputs = replicas.map(outputOf);
  let requests = 0;
  try {
    await eventually("a get is answered, and both replicas have printed a leader", () => {
      for (const [dst, receiver] of ports) {
        const get = { src: "0015", dst, leader: "FFFF", type: "get", MID: `M${requests++}`, key: "k" };
        simulator.send(JSON.stringify(get), receiver, "127.0.0.1");
      }
      return isAnswered && outputs.every(({ text }) => /leader 000\d\n/.test(text));
    });
  } finally {
    for (const replica of replicas) replica.kill("SIGTERM");
    await Promise.all(replicas.map((replica) => once(replica, "close")));
    simulator.close();
  }
  for (const { text } of outputs)
    assert.match(text, /^follower in term 0, leader unknown\n([\w-]+ in term \d+, leader \w+\n)+$/);
  assert.match(outputs.map(({ text }) => text).join(""), /^candidate in term (\d+),.*^leader in term \1,/ms);
});

test("the replica process exits after the simulator closes its socket", async () => {
  const simulator = createSocket("udp4").bind(0, "127.0.0.1");
  await once(simulator, "listening");
  const replica = start([String(simulator.address().port), "0000", "0001", "0002", "0003", "0004"], {});
  await once(simulator, "message");
  simulator.close();
  const [status] = await once(replica, "close");
  assert.equal(status, 0);
});

test("the replica process prints usage advice if no simulator is listening", async () => {
  const unused = createSocket("udp4").bind(0, "127.0.0.1");
  await once(unused, "listening");
  const { port } = unused.address();
  unused.close();
  const replica = start([String(port), "0000", "0001", "0002"], {});
  const output = outputOf(replica);
  const [status] = await once(replica, "close");
  assert.equal(status, 2);
  assert.match(output.text, new RegExp(`no simulator is listening on UDP port ${port}.*\\./run .*course shell`));
});

test("the replica process reports invalid arguments or state briefly, with exit status 2", async () => {
  const damaged = path.join(root, "damaged");
  const cases: readonly (readonly [readonly string[], string])[] = [
    [[], "usage: 3700kvstore <UDP port> <own id> <other id> [<other id> ...]"],
    [["7000", "0000"], "usage: "],
    [["70000", "0000", "0001"], 'port "70000" is not a UDP port (1 to 65535)'],
    [["7000", "0000", "1"], 'id "1" is not four hex digits'],
    [["7000", "0000", "0001", "0000"], "the ids 0000 0001 0000 contain a duplicate"],
    [["7000", "0000", "0001"], `${path.join(damaged, "state.jsonl")} is not a state file of this version`],
  ];
  const { StateFile } = await import("./state-file.ts");
  new StateFile(damaged);
  writeFileSync(path.join(damaged, "state.jsonl"), "hello\n");
  for (const [args, message] of cases) {
    const replica = start(args, { KEELSON_STATE_DIR: damaged });
    const output = outputOf(replica);
    const [status] = await once(replica, "close");
    assert.equal(status, 2, output.text);
    assert.ok(output.text.startsWith(`3700kvstore: ${message}`), output.text);
    assert.equal(output.text.split("\n").length, message.startsWith("usage") ? 3 : 2, output.text);
  }
});

function start(args: readonly string[], environment: Readonly<Record<string, string>>): ChildProcess {
  const env = { ...process.env, ...environment };
  return spawn(process.execPath, [program, ...args], { env, stdio: ["ignore", "pipe", "pipe"] });
}

/** Collects a process's stdout and stderr. */
function outputOf(child: ChildProcess): { text: string } {
  const output = { text: "" };
  for (const stream of [child.stdout, child.stderr]) {
    stream?.setEncoding("utf8").on("data", (chunk: string) => {
      output.text += chunk;
    });
  }
  return output;
}
