// The reports of replicas that crash or send an invalid message, on real processes.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { ROOT } from "../support/repository.ts";
import { runKeelson } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

const REASON = "kv.rb:41:in 'put': the replica has no config (RuntimeError)";
const STACK = `${REASON}\n\tfrom kv.rb:30\r\n\n${"x".repeat(9000)}\n\u001b[31mred\n\tfrom kv.rb:200`;

/** Logs more lines than a trace keeps, and exits without a final newline. */
const CRASH = `os.write(2, ("".join(f"line {n}\\n" for n in range(700)) + ${JSON.stringify(STACK)}).encode()); os._exit(1)`;

const REPLICAS = { course: "raft.py", maelstrom: "maelstrom.py" };

/** Runs `keelson course` on a replica with this Python code. */
async function course(args: readonly string[], code: string) {
  const cwd = temporaryDirectory();
  writeFileSync(path.join(cwd, "kv.py"), `import json, os, runpy, sys\n${code}\n`);
  const flags = ["--seed=1", "--report=json=report.json", "--replica=python3 kv.py"];
  const { status, stdout, stderr } = await runKeelson(["course", ...args, ...flags], { cwd, timeoutMs: 300_000 });
  assert.equal(status, 1, stdout + stderr);
  const read = (...file: readonly string[]) => readFileSync(path.resolve(cwd, ...file), "utf8");
  return { stdout, text: stdout.replace(/\s+/g, " "), cwd, read, report: JSON.parse(read("report.json")) };
}

/** Runs the step `store` on a correct replica that executes `statement` when it responds to its first read. */
function storeWith(protocol: keyof typeof REPLICAS, statement: string) {
  const code = `
encode = json.dumps
def dumps(message, **options):
    text, body = encode(message, **options), message.get("body", message)
    if body.get("type") in ("ok", "read_ok") and "value" in body: ${statement}
    return text
json.dumps = dumps
runpy.run_path(${JSON.stringify(path.join(ROOT, "test/course/replicas", REPLICAS[protocol]))}, run_name="__main__")`;
  return course(["steps", "store", `--protocol=${protocol}`], code);
}

function assertShowsTenLines(output: string): void {
  assert.ok(output.includes(REASON), output);
  assert.match(output, /stderr:\s+line 695\n/);
  assert.match(output, /\n +from kv\.rb:30\n +x{250} \.{3} x.*\n +\\(?:x|u00)1b\[31mred\n +from kv\.rb:200(?:\n|$)/);
  assert.doesNotMatch(output, /\?from|rule:|next:|To change/);
}

for (const protocol of ["course", "maelstrom"] as const) {
  test(`${protocol}: a crash shows ten lines of stderr instead of advice`, async () => {
    const { stdout, report, cwd } = await storeWith(protocol, CRASH);
    assertShowsTenLines(stdout);
    const { reachedTest, stderr, directory } = report.steps[0].attempt;
    assert.deepEqual([reachedTest, stderr.length], [true, 10]);
    assertShowsTenLines((await runKeelson(["trace", "why", directory], { cwd })).stdout);
  });

  test(`${protocol}: invalid JSON is quoted where parsing failed, without advice`, async () => {
    const { text, report, read } = await storeWith(
      protocol,
      `text = text[:-1] + ', "pad": "' + "p" * 200 + '", oops}'`,
    );
    assert.match(text, /not JSON.*p", oops\}/);
    assert.doesNotMatch(text, /rule:|next:|log to stderr/);
    if (protocol === "maelstrom") assert.match(read(report.steps[0].attempt.directory, "run.log"), /p{200}", oops/);
  });
}

test("a replica crash during a config run shows ten lines of stderr", async () => {
  const { stdout, report } = await course([path.join(ROOT, "configs/simple-1.json")], CRASH);
  assertShowsTenLines(stdout);
  assert.ok(report.runs[0].causes[0].text.includes(REASON));
});

test("the long-catch-up step gives a hint if an oversized datagram crashes the replica", async () => {
  const { text } = await course(["steps", "long-catch-up"], 'sys.exit("Message too long")');
  assert.match(text, /note: The error suggests .* Limit the entries per append/);
});

test("an oversized stdout line reports the size limit, even if it is truncated mid-character", async () => {
  const code =
    'if json.loads(input())["dest"] == "n0": sys.stdout.buffer.write(b"{" + b"\\xc3\\xa9" * 2**25 * 2)\ninput()';
  const { text } = await course(["steps", "init", "--protocol=maelstrom"], code);
  assert.match(text, /exceeds the limit of 64 MiB/);
});
