import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import "../../../../test/support/seeded-properties.ts";
import { ABSENT, decodeKeyValue } from "../key-value.ts";
import type { EngineReader } from "./engine.ts";
import { MemoryEngine } from "./memory-engine.ts";
import { WriteBuffer } from "./write-buffer.ts";

const keyOf = (number: number): Uint8Array => Uint8Array.of(number);
/** Some of these values are too large to share a buffer. */
const contentOf = (number: number): Uint8Array => new Uint8Array(number % 7 === 0 ? 5000 : 1 + number).fill(number);
const numbersIn = (rows: EngineReader, from: number, to: number): (number | undefined)[] =>
  [...rows.range("key", { from: keyOf(from), to: keyOf(to) })].map(([key]) => key[0]);

test("WriteBuffer reads stay correct across appends, removals, partial commits and full commits", async () => {
  const steps = fc.constantFrom("append", "append", "append", "remove", "ahead", "commit");
  await fc.assert(
    fc.property(fc.array(fc.tuple(steps, fc.nat(20)), { maxLength: 60, size: "max" }), (actions) => {
      const engine = new MemoryEngine();
      const buffer = new WriteBuffer(engine);
      let expected: number[] = [];
      for (const [next, [step, number]] of actions.entries()) {
        if (step === "append") {
          buffer.append(keyOf(next), { ...ABSENT, value: contentOf(next) });
          expected.push(next);
        } else if (step === "remove") {
          buffer.remove("key", keyOf(number));
          expected = expected.filter((other) => other !== number);
        } else if (step === "ahead") buffer.commitAhead(1 + (number % 3));
        else buffer.commit();
        const within = expected.filter((other) => other >= number && other < number + 30);
        assert.deepEqual(numbersIn(buffer, number, number + 30), within);
        const record = buffer.get("key", keyOf(number));
        const value = record && decodeKeyValue(record).value;
        assert.deepEqual(value, expected.includes(number) ? contentOf(number) : undefined);
      }
      buffer.commit();
      assert.deepEqual([numbersIn(engine, 0, 255), buffer.pendingWrites], [expected, 0]);
      const reopened = new WriteBuffer(engine);
      for (const row of engine.range("key", {})) reopened.restored("key", row);
      assert.equal(reopened.checksum, buffer.checksum);
    }),
  );
});
