// The formats of export and import: exact round trips, and errors that name their line.
import assert from "node:assert/strict";
import { test } from "node:test";
import { formatRecord, parseKeyFile } from "./key-file.ts";

const FIRST = '{"key":"a","value":"1"}';

test("keys and values survive a round trip byte for byte", () => {
  const texts = ["\ufeffa", "a\r\nb", "\u2028\x7f\x85\u202e😀\ufffd", '{"key":"a","key":"b"}', "a,", "\\"];
  const singleBytes = Array.from({ length: 256 }, (_, byte) => Buffer.of(byte));
  for (const bytes of [...texts.map((text) => Buffer.from(text)), ...singleBytes, Buffer.of(0xed, 0xa0, 0x80)]) {
    const pair = { key: bytes, value: bytes };
    assert.deepEqual(parseKeyFile(formatRecord(pair)), [{ ...pair, hasLease: false, line: 1 }]);
  }
  assert.equal(formatRecord({ key: Buffer.of(255), value: Buffer.of() }), '{"key_base64":"/w==","value":""}\n');
});

test("an invalid line is rejected with its number", () => {
  for (const [json, message] of [
    ['{"key":"b","value":"', /not JSON/],
    ["null", /expected an object/],
    ['{"key":"b"}', /"value" is missing/],
    ['{"key":"b","value":1}', /must be a string/],
    ['{"key":"","value":""}', /key is empty/],
    ['{"key":"b","value":"\\ud800"}', /lone surrogate/],
    ['{"key":"b","value_base64":"YQ=!"}', /not standard base64/],
    ['{"key":"b","value":"","value_base64":""}', /both present/],
    ['{"key":"b","value":"","ttl":5}', /unknown field "ttl"/],
    ['{"key":"b","value":"","lease":true}', /lease ID/],
    ['{"key":"b","value":"","key":"c"}', /appears twice/],
    ['{"key_base64":"YQ==","value":""}', /duplicate key "a", first seen on line 1/],
    ['{"header":{},"kvs":[{"key":"Yg==","value":"Yg=="}],"more":true}', /--limit/],
    ['{"key":"b","flags":0,"value":"plain text"}', /Consul.*not standard base64/],
    ['{"key":"b","flags":"0","value":""}', /base64.*must be an integer/],
    ['{"key":"b","flags":0,"value":"","value":""}', /appears twice/],
    ['{"key":"Yg==","create_revision":2,"value":"Yg=="}', /contains base64/],
    ['[{"LockIndex":0,"Key":"b","Flags":0,"Value":"Yg=="}]', /contains base64/],
    ['{"key":"b","value":""\n{"key":"c","value":""}', /not JSON: unfinished record/],
    ['[{"key":"b","value":""}', /not JSON: unexpected end/],
    ['[{"key":"b","value":""},]', /not JSON/],
    ['[{"key":"b","value":""} {"key":"c","value":""}]', /not JSON/],
    ["[[]]", /expected an object/],
    ["[".repeat(3000), /nested deeper/],
    ['{"header":{},"count":1}', /--count-only/],
    ['{"header":{},"deleted":1}', /unknown field/],
  ] as const)
    assert.throws(() => parseKeyFile(`${FIRST}\n \n${json}\n`), { name: "InputError", line: 3, message }, json);
});

test("etcdctl's output may be empty or pretty-printed, and have empty values and 64-bit leases", () => {
  assert.deepEqual(parseKeyFile('{"header":{"revision":1}}\n'), []);
  const compact = '{"header":{},"kvs":[{"key":"YQ=="},{"key":"Yg==","value":"eA==","lease":9223372036854775807}]}';
  const pretty = JSON.stringify(JSON.parse(compact), undefined, 2);
  for (const text of [compact, pretty]) {
    const entries = parseKeyFile(text).map(({ key, value, hasLease }) => `${key}=${value} ${hasLease}`);
    assert.deepEqual(entries, ["a= false", "b=x true"]);
  }
  assert.throws(() => parseKeyFile(pretty.replace("eA==", "?")), { line: 7, message: /^kvs\[1\]: "value"/ });
  assert.throws(() => parseKeyFile(pretty.replace('"eA=="', "?")), { line: 9, message: /not JSON/ });
});

test("records may have any layout, and keep their line numbers", () => {
  const records = [
    { key: "a", value: '}]\n{"' },
    { key: "b", value: "\\" },
  ];
  const compact = records.map((record) => JSON.stringify(record));
  for (const [text, lines] of [
    [compact.join(""), [1, 1]],
    [compact.join("\n\u00a0\f\n\ufeff"), [1, 3]],
    [records.map((record) => JSON.stringify(record, undefined, 2)).join("\n"), [1, 5]],
    [JSON.stringify(records, undefined, "\t"), [2, 6]],
    [`[ ]\n[${compact.join("]\r\n[")}]`, [2, 3]],
  ] as const) {
    const entries = parseKeyFile(text).map(({ key, value, line }) => ({ key: `${key}`, value: `${value}`, line }));
    assert.deepEqual(
      entries,
      records.map((record, at) => ({ ...record, line: lines[at] })),
    );
    assert.throws(() => parseKeyFile(text.replace('"b"', "7")), { line: lines[1], message: /must be a string/ });
  }
});

test("only records with Consul's flags field are decoded from base64", () => {
  const entries = parseKeyFile(`[
    {"key": "a", "flags": 0, "value": "dHJ1ZQ==", "namespace": "default"},
    {"key": "b/", "flags": 18446744073709551615, "value": ""},
    {"key": "c/", "flags": 0, "value": null},
    {"key": "d", "value": "dHJ1ZQ=="}
  ]`);
  assert.deepEqual(
    entries.map(({ key, value, hasFlags = false }) => `${key}=${value} ${hasFlags}`),
    ["a=true false", "b/= true", "c/= false", "d=dHJ1ZQ== false"],
  );
});

test("only undecoded values that look like Consul's cause a warning", () => {
  const warns = (...records: object[]): boolean => {
    const warnings: string[] = [];
    const text = JSON.stringify(records.map((record, index) => ({ key: `k${index}`, ...record })));
    parseKeyFile(text, (warning) => warnings.push(warning));
    return warnings.length > 0;
  };
  const value = btoa("5432");
  for (const other of [{ value: "" }, { value: "/w==" }, { value: `${value}\n` }, { value, flags: 0 }])
    assert.ok(warns({ value }, other));
  assert.ok(!warns({ value: "true" }, { value: "prod" }));
  assert.ok(!warns({ value }, { value: "db.example.com" }));
  assert.ok(!warns({ value: btoa(value), flags: 0 }, { value_base64: btoa(value) }));
});
