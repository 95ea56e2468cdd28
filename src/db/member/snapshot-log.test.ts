import assert from "node:assert/strict";
import { test } from "node:test";
import { withSnapshotLog } from "./snapshot-log.ts";

function logged() {
  const lines: string[] = [];
  const write = (...parts: unknown[]) => void lines.push(String(parts.at(-1)));
  return {
    lines,
    observer: withSnapshotLog(undefined, { log: { info: write, warn: write }, clock: { now: () => 0 } }),
  };
}

test("each snapshot transfer is logged, except for rapid retries that are aborted", () => {
  const { lines, observer } = logged();
  for (const outcome of ["success", "failure", "failure", "failure", "success", "success"] as const) {
    observer.transferBegan?.({ direction: "send", peer: "a" });
    observer.transferEnded?.({ direction: "send", peer: "a" }, outcome);
  }
  const verbs = lines.map((line) => line.split(" ")[0]).join(" ");
  assert.equal(verbs, "started finished started aborted started aborted finished started finished");
});

test("the warning that a follower needs another snapshot names the setting to change", () => {
  const { lines, observer } = logged();
  observer.catchUpOverrun?.("a", { kind: "size", bytes: 1000 });
  assert.match(lines.join(), /another snapshot.*raise --max-log-bytes/);
});

test("the warnings about a failed catch-up from the WAL name its cause", () => {
  const { lines, observer } = logged();
  observer.catchUpOverrun?.("a", { kind: "store", bytes: 1000 });
  observer.logUnreadable?.("1.wal: record 7 at byte 512 is damaged");
  assert.match(lines[0] ?? "", /another snapshot.*the size of the store.*faster connection.*reduce the write rate/);
  assert.match(lines[1] ?? "", /another snapshot.*unreadable; check this member's disk/);
});
