// Tests state file recovery after a kill, and the rejection of corrupt files.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import type { Entry } from "../../raft/index.ts";
import type { DurableState } from "./course-replica.ts";
import { StateFile, StateFileError } from "./state-file.ts";
import { encodeCommand } from "./store.ts";

const root = temporaryDirectory();

const hardState = { currentTerm: 3, votedFor: "0002", commitIndex: 1 };
test("StateFile tells the first start from a restart, even if nothing was saved", () => {
  assert.equal(open("first").restored, undefined);
  assert.deepEqual(open("first").restored, {});
});

test("StateFile restores the term, vote, commit index, log and acknowledged puts", () => {
  const file = open("restart");
  const entries = [noOp(1, 1), command(2, 1), noOp(3, 3)];
  save(file, { entries: entries.slice(0, 1) });
  save(file, { hardState: { ...hardState, currentTerm: 2, votedFor: undefined } });
  save(file, { answered: { through: 1, doubtful: [] } });
  save(file, { entries: entries.slice(1), hardState });
  const answered = { through: 3, doubtful: [2] };
  save(file, { answered });
  assert.deepEqual(open("restart").restored, { entries, hardState, answered });
});

test("StateFile does not restore a vote that a new term cleared", () => {
  const file = open("vote");
  save(file, { hardState });
  save(file, { hardState: { currentTerm: 4, votedFor: undefined, commitIndex: 1 } });
  assert.deepEqual(open("vote").restored?.hardState, { currentTerm: 4, votedFor: undefined, commitIndex: 1 });
});

test("StateFile truncates the log when saved entries overlap existing ones", () => {
  const file = open("replace");
  save(file, { entries: [noOp(1, 1), command(2, 1), command(3, 1)] });
  save(file, { entries: [noOp(2, 2)] });
  assert.deepEqual(open("replace").restored?.entries, [noOp(1, 1), noOp(2, 2)]);
});

test("StateFile reads a version 1 file and upgrades it", () => {
  open("old");
  overwrite(
    "old",
    [
      '{"keelson":"course-state","version":1}',
      '{"bornAt":1700000000000.5}',
      '{"entries":[[1,1]],"hardState":{"currentTerm":1,"votedFor":"0002","commitIndex":0}}',
      '{"entries":[[2,1,"[\\"0015\\",\\"M\\",\\"K\\",\\"\\\\u4e2d\\"]"]]}',
      "",
    ].join("\n"),
  );
  const put = encodeCommand({ client: "0015", MID: "M", key: "K", value: "\u4e2d" });
  const state = {
    entries: [noOp(1, 1), { index: 2, term: 1, type: "command", command: put }],
    hardState: { currentTerm: 1, votedFor: "0002", commitIndex: 0 },
  };
  assert.deepEqual(open("old").restored, state);
  assert.match(contents("old"), /^\{"keelson":"course-state","version":3\}\n/);
  assert.deepEqual(open("old").restored, state);
});

test("StateFile distinguishes a get from a put of an empty value", () => {
  const entries = [undefined, ""].map((value, at) => {
    const command = encodeCommand({ client: "0015", MID: `${at}`, key: "K", value });
    return { index: at + 1, term: 1, type: "command", command } as const;
  });
  save(open("gets"), { entries });
  assert.deepEqual(open("gets").restored?.entries, entries);
});

test("StateFile keeps saved state across two restarts", () => {
  save(open("twice"), { entries: [noOp(1, 1)], hardState });
  save(open("twice"), { entries: [command(2, 3)] });
  assert.deepEqual(open("twice").restored, { entries: [noOp(1, 1), command(2, 3)], hardState });
});

test("StateFile loads a long log in linear time", () => {
  const cpuMsToLoad = (length: number) => {
    const file = open(`long-${length}`);
    for (let index = 1; index <= length; index++) save(file, { entries: [noOp(index, 1)] });
    const before = process.threadCpuUsage();
    assert.equal(open(`long-${length}`).restored?.entries?.length, length);
    return process.threadCpuUsage(before).user / 1000;
  };
  // Quadratic loading takes 400 times as long.
  assert.ok(cpuMsToLoad(20_000) < 80 * Math.max(5, cpuMsToLoad(1_000)));
});

test("StateFile writes nothing for an empty update", () => {
  const file = open("nothing");
  const before = contents("nothing");
  save(file, {});
  assert.equal(contents("nothing"), before);
});

test("StateFile drops a last line that is truncated at any offset", () => {
  save(open("torn"), { entries: [noOp(1, 1)], hardState });
  const whole = contents("torn");
  save(open("torn"), { entries: [command(2, 3), command(3, 3)] });
  const line = contents("torn").slice(whole.length);
  for (let length = 0; length < line.length; length++) {
    overwrite("torn", whole + line.slice(0, length));
    assert.deepEqual(open("torn").restored?.entries, [noOp(1, 1)], `${length} of ${line.length} characters`);
  }
  // Appending works again after recovery has rewritten the file.
  save(open("torn"), { entries: [command(2, 5)] });
  assert.deepEqual(open("torn").restored?.entries, [noOp(1, 1), command(2, 5)]);
});

test("StateFile rejects corruption before the last line, and reports the file and line", () => {
  const file = open("damaged");
  for (const index of [1, 2, 3]) save(file, { entries: [command(index, 1)], hardState });
  const [header = "", one = "", two = "", three = ""] = contents("damaged").split("\n");
  const damages: Readonly<Record<string, readonly [readonly string[], number]>> = {
    "cut short": [[header, one.slice(0, -5), two, three], 2],
    "not an object": [[header, "5", two, three], 2],
    "a list": [[header, "[]", two, three], 2],
    "a malformed entry": [[header, '{"entries":[[1]]}', two, three], 2],
    "entries that are not an array": [[header, '{"entries":7}', two, three], 2],
    "a malformed hard state": [[header, one, '{"hardState":{"currentTerm":"3","commitIndex":0}}', three], 3],
    "a snapshot": [[header, one, '{"snapshot":{"lastIncludedIndex":1}}', three], 3],
    "a malformed answered field": [[header, one, '{"answered":{"through":"3","doubtful":[]}}', three], 3],
    "a line that is missing": [[header, one, three], 3],
    "an empty line": [[header, one, "", two, three], 3],
  };
  for (const [damage, [lines, at]] of Object.entries(damages)) {
    overwrite("damaged", `${lines.join("\n")}\n`);
    const place = `${path.join(root, "damaged", "state.jsonl")}:${at}`;
    assert.throws(() => open("damaged"), matching(`${place} is corrupt`), damage);
  }
});

test("StateFile rejects a file with an unknown header and leaves it unchanged", () => {
  open("foreign");
  for (const text of ["", "{}\n", '{"keelson":"course-state","version":4}\n', "hello\n"]) {
    overwrite("foreign", text);
    assert.throws(
      () => open("foreign"),
      matching("is not a state file of this version; remove it to start with an empty state"),
    );
    assert.equal(contents("foreign"), text);
  }
});

test("StateFile throws if its directory cannot be created", () => {
  writeFileSync(path.join(root, "a-file"), "");
  assert.throws(() => open("a-file/below"));
});

function open(name: string): StateFile {
  return new StateFile(path.join(root, name));
}

function save(file: StateFile, changes: DurableState): void {
  file.save(changes);
}

function contents(name: string): string {
  return readFileSync(path.join(root, name, "state.jsonl"), "utf8");
}

function overwrite(name: string, text: string): void {
  writeFileSync(path.join(root, name, "state.jsonl"), text);
}

function matching(text: string): (error: unknown) => boolean {
  return (error) => error instanceof StateFileError && error.message.includes(text) && !error.message.includes("\n");
}

function noOp(index: number, term: number): Entry {
  return { index, term, type: "no-op" };
}

function command(index: number, term: number): Entry {
  const put = { client: "0015", MID: `${index}`, key: '"\\', value: "\u4e2d\n" };
  return { index, term, type: "command", command: encodeCommand(put) };
}
