import assert from "node:assert/strict";
import test from "node:test";
import * as fc from "fast-check";
import "../../../../test/support/seeded-properties.ts";
import { HeaderBlockError, HeaderDecoder } from "./decoder.ts";
import { encodeHeaders } from "./encoder.ts";
import { type HeaderField, STATIC_TABLE } from "./static-table.ts";

const lines = (fields: readonly HeaderField[] | undefined) => fields?.map(({ name, value }) => `${name}: ${value}`);
const hex = (text: string): Buffer => Buffer.from(text.replaceAll(" ", ""), "hex");

test("RFC 7541, C.4: decodes Huffman-coded requests that share a dynamic table", () => {
  const decoder = new HeaderDecoder({ listBytesMax: 1000 });
  const host = ":authority: www.example.com";
  assert.deepEqual(lines(decoder.decode(hex("8286 8441 8cf1 e3c2 e5f2 3a6b a0ab 90f4 ff"))), [
    ":method: GET",
    ":scheme: http",
    ":path: /",
    host,
  ]);
  assert.deepEqual(lines(decoder.decode(hex("8286 84be 5886 a8eb 1064 9cbf"))), [
    ":method: GET",
    ":scheme: http",
    ":path: /",
    host,
    "cache-control: no-cache",
  ]);
  assert.deepEqual(lines(decoder.decode(hex("8287 85bf 4088 25a8 49e9 5ba9 7d7f 8925 a849 e95b b8e8 b4bf"))), [
    ":method: GET",
    ":scheme: https",
    ":path: /index.html",
    host,
    "custom-key: custom-value",
  ]);
});

test("the HPACK decoder rejects malformed header blocks", () => {
  const broken: Readonly<Record<string, string>> = {
    "§2.3.3 index 0": "80",
    "§2.3.3 an index beyond the tables": "be",
    "§2.3.3 a name beyond the tables": "7f 00 01 61",
    "§4.2 a table size update after a field": "82 20",
    "§4.2 a table size above the limit": "3f e2 1f",
    "§5.1 a number that is too large": "ff ff ff ff ff ff 01",
    "§5.1 a truncated integer": "ff ff",
    "§5.2 a truncated string": "40 05 61",
    "§5.2 padding of more than 7 bits": "40 01 61 82 1f ff",
    "§5.2 padding of zeros": "40 01 61 81 18",
    "§5.2 an EOS symbol within a string": "40 01 61 84 ff ff ff ff",
  };
  for (const [why, block] of Object.entries(broken)) {
    const decoder = new HeaderDecoder({ listBytesMax: 1000 });
    assert.throws(() => decoder.decode(hex(block)), HeaderBlockError, why);
  }
  const resized = new HeaderDecoder({ listBytesMax: 1000 }).decode(hex("20 3f e1 1f 82"));
  assert.deepEqual(lines(resized), [":method: GET"], "§4.2 two table size updates at the beginning");
});

/** A test encoder that uses every field representation and its own dynamic table (§2.3, §4, §6). */
class AnyEncoder {
  #table: HeaderField[] = [];
  #bytesMax = 4096;

  /** `choice` decides among the representations that are possible. */
  field({ name, value }: HeaderField, choice: number): readonly number[] {
    const all = [...STATIC_TABLE, ...this.#table];
    const whole = all.findLastIndex((known) => known.name === name && known.value === value) + 1;
    if (whole > 0 && choice % 4 !== 0) return number(whole, { bits: 7, pattern: 0x80 });
    const named = choice % 3 === 0 ? 0 : all.findLastIndex((known) => known.name === name) + 1;
    const rest = [...(named === 0 ? text(name) : []), ...text(value)];
    if (choice % 2 === 0) return [...number(named, { bits: 4, pattern: choice % 5 === 0 ? 0x10 : 0 }), ...rest];
    this.#table.unshift({ name, value });
    this.#evict();
    return [...number(named, { bits: 6, pattern: 0x40 }), ...rest];
  }

  resize(bytesMax: number): readonly number[] {
    this.#bytesMax = bytesMax;
    this.#evict();
    return number(bytesMax, { bits: 5, pattern: 0x20 });
  }

  #evict(): void {
    const size = (): number => this.#table.reduce((sum, { name, value }) => sum + name.length + value.length + 32, 0);
    while (size() > this.#bytesMax) this.#table.pop();
  }
}

function number(value: number, { bits, pattern }: { readonly bits: number; readonly pattern: number }): number[] {
  const mask = 2 ** bits - 1;
  if (value < mask) return [pattern | value];
  const bytes = [pattern | mask];
  let rest = value - mask;
  for (; rest >= 128; rest = Math.floor(rest / 128)) bytes.push((rest % 128) + 128);
  return [...bytes, rest];
}

const text = (characters: string): number[] => [
  ...number(characters.length, { bits: 7, pattern: 0 }),
  ...Buffer.from(characters, "latin1"),
];

const anyField = fc.record({
  name: fc.constantFrom(":path", "cookie", "x-a", "x-b", "x-with-a-longer-name"),
  value: fc.oneof(fc.constantFrom("", "/", "1"), fc.string({ unit: "binary-ascii", maxLength: 200 })),
});
const blocks = fc.array(
  fc.record({
    size: fc.option(fc.integer({ min: 0, max: 4096 }), { nil: undefined }),
    fields: fc.array(fc.record({ field: anyField, choice: fc.nat(59) }), { maxLength: 20 }),
  }),
);

test("HPACK fields round-trip in every representation while the dynamic table is resized", async () => {
  await fc.assert(
    fc.property(blocks, (sent) => {
      const [encoder, decoder] = [new AnyEncoder(), new HeaderDecoder({ listBytesMax: 100_000 })];
      for (const { size, fields } of sent) {
        const block = size === undefined ? [] : [...encoder.resize(size)];
        for (const { field, choice } of fields) block.push(...encoder.field(field, choice));
        assert.deepEqual(lines(decoder.decode(Uint8Array.from(block))), lines(fields.map(({ field }) => field)));
      }
    }),
  );
});

test("encodeHeaders never adds entries to the dynamic table", async () => {
  const decoder = new HeaderDecoder({ listBytesMax: 100_000 });
  await fc.assert(
    fc.property(fc.array(anyField), (fields) => {
      assert.deepEqual(lines(decoder.decode(encodeHeaders(fields))), lines(fields));
    }),
  );
  assert.throws(() => decoder.decode(hex("be")), HeaderBlockError, "the dynamic table is empty");
});

test("the HPACK decoder decodes arbitrary bytes or throws HeaderBlockError", async () => {
  await fc.assert(
    fc.property(fc.array(fc.uint8Array({ maxLength: 100 })), (received) => {
      const decoder = new HeaderDecoder({ listBytesMax: 1000 });
      try {
        for (const block of received) decoder.decode(block);
      } catch (error) {
        assert.ok(error instanceof HeaderBlockError);
      }
    }),
  );
});

test("the HPACK block cache is invalidated by table changes, and does not alias the caller's buffer", () => {
  const decoder = new HeaderDecoder({ listBytesMax: 1000 });
  const remember = (value: string) => hex(`4001 78 01 ${Buffer.from(value).toString("hex")}`);
  const newest = hex("be");
  decoder.decode(remember("a"));
  for (let times = 0; times < 2; times++) assert.deepEqual(lines(decoder.decode(newest)), ["x: a"]);
  for (let times = 0; times < 2; times++) decoder.decode(remember("b"));
  assert.deepEqual(lines(decoder.decode(newest)), ["x: b"]);
  newest[0] = 0xc0;
  assert.deepEqual(lines(decoder.decode(newest)), ["x: a"], "b was added twice");
});
