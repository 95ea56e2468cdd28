import assert from "node:assert/strict";
import test from "node:test";
import * as fc from "fast-check";
import "../../../test/support/seeded-properties.ts";
import { block, END_HEADERS, END_STREAM, frame, framesOf } from "../../../test/support/http2-frames.ts";
import { HeaderReader } from "./header-reader.ts";

test("HeaderReader reassembles a header block split at any positions, including empty fragments", async () => {
  const fields = ["x-a: 1", "x-b: a value that is a little longer", "x-a: 1"];
  const whole = block(...fields);
  const cuts = fc.array(fc.integer({ min: 0, max: whole.length }), { maxLength: 20 });
  await fc.assert(
    fc.property(cuts, fc.boolean(), (at, endStream) => {
      const ends = [...at.toSorted((a, b) => a - b), whole.length];
      const parts = ends.map((end, index) => whole.subarray(ends[index - 1] ?? 0, end));
      const reader = new HeaderReader({ bytesMax: 1000 });
      const read = parts.map((part, index) => {
        const flags = (index === parts.length - 1 ? END_HEADERS : 0) | (index === 0 && endStream ? END_STREAM : 0);
        const [received] = framesOf(frame(index === 0 ? "HEADERS" : "CONTINUATION", 5, part, flags));
        assert.ok(received !== undefined);
        reader.requireOrder(received);
        return index === 0 ? reader.begin(received) : reader.continue(received);
      });
      const headers = read.pop();
      assert.deepEqual([headers?.stream, headers?.endStream], [5, endStream]);
      assert.deepEqual(
        headers?.fields?.map(({ name, value }) => `${name}: ${value}`),
        fields,
      );
      assert.ok(read.every((early) => early === undefined));
      assert.equal(reader.unfinished, undefined);
    }),
  );
});
