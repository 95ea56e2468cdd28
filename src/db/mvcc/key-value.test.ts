import assert from "node:assert/strict";
import { test } from "node:test";
import { MessageWriter } from "../../base/index.ts";
import { textOf } from "./bytes.ts";
import { ABSENT, lengthOfKeyValue, summarizeRecord, writeKeyValue } from "./key-value.ts";

test("the summary of a record has its key, its numbers, and its encoded length without unknown fields", () => {
  const key = Uint8Array.from({ length: 9000 }, (_, at) => at % 251);
  const put = { key, value: new Uint8Array(200), createRevision: 3, modRevision: 2 ** 40, version: 7, lease: -5n };
  for (const kv of [put, { ...ABSENT, key: Uint8Array.of(255) }]) {
    const writer = new MessageWriter(new Uint8Array(10_000));
    writer.bytes(9, Uint8Array.of(1, 2, 3));
    writeKeyValue(writer, kv);
    const summary = summarizeRecord(writer.written());
    assert.deepEqual(summary, { ...kv, key: textOf(kv.key), value: { length: kv.value.length } });
    assert.equal(lengthOfKeyValue(summary), lengthOfKeyValue(kv));
  }
});
