// `keelson course shell` on real processes, from a pipe and on a terminal.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";
import { KEELSON, ROOT } from "../../support/repository.ts";
import { RunningProgram, runKeelson } from "../../support/run-program.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import { untilGone } from "../runs.ts";

const PYTHON_REPLICA = path.join(ROOT, "test/course/replicas/raft.py");
const SHELL = ["course", "shell", "--timeout=60"];
const ON_TERMINAL = "import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:])))";

/** Prepares three Python replicas that record their process IDs, and run `onGet` when they respond to a get. */
function project(onGet = "pass") {
  const cwd = temporaryDirectory();
  const pids = path.join(cwd, "pids");
  const code = `import json, os, runpy, time
open(${JSON.stringify(pids)}, "a").write(f"{os.getpid()}\\n")
os.write(2, b"started\\n")
encode = json.dumps
def dumps(message, **options):
    if message.get("type") == "ok" and "value" in message: ${onGet}
    return encode(message, **options)
json.dumps = dumps
runpy.run_path(${JSON.stringify(PYTHON_REPLICA)}, run_name="__main__")`;
  writeFileSync(path.join(cwd, "kv.py"), code);
  async function replicasExit() {
    const ids = readFileSync(pids, "utf8").trim().split("\n").map(Number);
    assert.equal(ids.length, 3);
    await Promise.all(ids.map(untilGone));
  }
  return { cwd, words: [...SHELL, "--replicas=3", "--replica=python3 kv.py"], replicasExit };
}

/** The arguments for replicas whose leader appears after `delay`. Waiting for the whole timeout fails a test. */
function lateLeader(delay: string): string[] {
  const replica = `python3 "${path.join(ROOT, "test/course/replicas/late-leader.py")}" ${delay}`;
  return ["course", "shell", "--timeout=600", "--replicas=3", `--replica=${replica}`];
}

describe("course shell", { concurrency: 4 }, () => {
  for (const replica of ["./3700kvstore", "node examples/replica/main.ts", "python3 test/course/replicas/raft.py"]) {
    test(`the README's commands work with ${replica}`, async () => {
      const readme = readFileSync(path.join(ROOT, "README.md"), "utf8");
      const input = readme.match(/(?<=^> ).*\n/gm)?.join("") ?? "";
      const words = [...SHELL, `--replica=${replica}`, `--out=${temporaryDirectory()}`];
      const { status, stdout, stderr } = await runKeelson(words, {
        cwd: ROOT,
        input: `${input}\n# comment\r\nlog 999`,
      });
      assert.equal(status, 0, stdout + stderr);
      assert.match(stdout, /^5 replicas are running; the leader is 000\d\nok \(.*\nkilled 000\d\nblue \(/);
      assert.match(stdout, / {2}Simulator\]: kill 000\d\n.*\[\d+\.\d{4} {2}Shell\]: > get colour\n/s);
    });
  }

  test("a piped log command shows the replicas' output for the previous command", async () => {
    const keys = Array.from({ length: 30 }, (_, number) => `key${number}`);
    const input = `put a 1\n${keys.map((key) => `get ${key}\nlog 1\n`).join("")}`;
    const { stdout } = await runKeelson(lateLeader("0"), { cwd: temporaryDirectory(), input });
    // The follower prints its line a whole round trip before the leader responds.
    assert.deepEqual(stdout.match(/(?<=forwarding )\w+/g), keys);
  });

  for (const [delay, put] of [
    ["request", "put k v"],
    ["8", "put k v"],
    ["8", "put k v @1"],
  ] as const) {
    test(`a piped ${put} succeeds with a late leader (${delay}), and results name the responder`, async () => {
      const input = `${put}\nget k @0\n`;
      const { status, stdout, stderr } = await runKeelson(lateLeader(delay), { cwd: temporaryDirectory(), input });
      assert.equal(stdout, "3 replicas are running; the leader is 0002\nok (from 0002)\nv (from 0002)\n", stderr);
      assert.equal(status, 0);
    });
  }

  test("the prompt appears without a leader, and results are not joined to an unfinished pasted line", async () => {
    const options = { cwd: temporaryDirectory(), env: { TERM: "xterm" } };
    await using shell = new RunningProgram("python3", ["-c", ON_TERMINAL, KEELSON, ...lateLeader("request")], options);
    await shell.prints(/no leader is known.*> /s);
    shell.write("put k blue\rget k\rget other");
    await shell.prints(/blue \(.*> get other/s);
    const eraseLine = "\u001b[1G\u001b[0J";
    for (const result of ["ok (", "blue ("]) assert.ok(shell.stdout.includes(eraseLine + result), shell.stdout);
    shell.write("\rquit\r");
    assert.equal(await shell.ended(), 0);
  });

  test("a typo sets the exit status, later commands run, and quit does not wait for the end of the input", async () => {
    const { cwd, words, replicasExit } = project();
    await using shell = new RunningProgram(KEELSON, words, { cwd });
    shell.write("gte k\rput k v\nquit\nhelp\n");
    assert.equal(await shell.ended(), 1);
    assert.match(shell.stdout, /\nok \(.*\n$/);
    await replicasExit();
  });

  for (const [problem, onGet, expected] of [
    [
      "a crash",
      'raise KeyError("oops")',
      /000\d crashed \(exit status 1.*\nLast lines of stderr:\n.*KeyError: 'oops'/s,
    ],
    [
      "an invalid message",
      'return "nonsense"',
      /sent an invalid message: not JSON.*\nLast lines of stderr:\n {2}started/,
    ],
  ] as const) {
    test(`${problem} is reported with the replica's stderr`, async () => {
      const { cwd, words } = project(onGet);
      await using shell = new RunningProgram(KEELSON, words, { cwd, input: "put k v\nget k\n" });
      await shell.prints(expected, { on: "stderr" });
    });
  }

  test("the shell exits if every replica crashes at startup", async () => {
    const { status, stderr } = await runKeelson([...SHELL, "--replica=false"], { cwd: temporaryDirectory() });
    assert.equal(status, 1);
    assert.match(stderr, /0004 crashed \(exit status 1\).*all replicas have crashed\n$/s);
  });

  test("a closed output pipe stops the replicas", async () => {
    const { cwd, words, replicasExit } = project();
    await using shell = new RunningProgram(KEELSON, words, { cwd });
    await shell.prints("replicas are running");
    shell.closePipe();
    shell.write("status\n");
    assert.equal(await shell.ended(), 1);
    assert.doesNotMatch(shell.stderr, /EPIPE/);
    await replicasExit();
  });

  for (const [name, key, succeeds] of [
    ["Ctrl-C", "\u0003", false],
    ["Ctrl-D", "\u0004", true],
  ] as const) {
    test(`a terminal has line editing and history, and ${name} stops the replicas`, async () => {
      const { cwd, words, replicasExit } = project();
      const options = { cwd, env: { TERM: "xterm" } };
      await using shell = new RunningProgram("python3", ["-c", ON_TERMINAL, KEELSON, ...words], options);
      await shell.prints("> ");
      const [up, left, home] = ["\u001b[A", "\u001b[D", "\u0001"];
      shell.write(`put k ble${left}u\ret k\r${up}${home}g\r`);
      await shell.prints(/unknown command "et".*blue \(/s);
      shell.write(key);
      assert.equal((await shell.ended()) === 0, succeeds, shell.output);
      await replicasExit();
    });
  }
});
