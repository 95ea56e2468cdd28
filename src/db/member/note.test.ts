import assert from "node:assert/strict";
import { test } from "node:test";
import { Note } from "./note.ts";

test("a local state file (Note) with a checksum mismatch is ignored with a warning", (t) => {
  let kept = "";
  const files = {
    read: () => kept,
    async write(_name: string, text: string) {
      kept = text;
    },
  };
  const warn = t.mock.fn();
  const note = new Note<{ revision: number }>("n", files, { warn });
  note.write({ revision: 10 });
  assert.deepEqual(note.read(), { revision: 10 });
  kept = kept.replace(":10", ":90");
  assert.deepEqual([note.read(), warn.mock.callCount()], [undefined, 1]);
});
