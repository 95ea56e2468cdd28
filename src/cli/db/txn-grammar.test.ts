import assert from "node:assert/strict";
import { test } from "node:test";
import { create, toJson } from "@bufbuild/protobuf";
import { CompareSchema, RequestOpSchema, TxnRequestSchema } from "../../protocol/etcd/proto/index.ts";
import { ConfigError } from "../flags.ts";
import { parseComparison, parseOperation, TxnReader } from "./txn-grammar.ts";

const base64 = (text: string): string => Buffer.from(text).toString("base64");
const comparison = (line: string): unknown => toJson(CompareSchema, create(CompareSchema, parseComparison(line)));
const operation = (line: string): unknown => toJson(RequestOpSchema, create(RequestOpSchema, parseOperation(line)));

/** Returns the parser's error message for a line, or "accepted". */
function refusal(parse: (line: string) => unknown, line: string): string {
  try {
    parse(line);
  } catch (error) {
    assert.ok(error instanceof ConfigError, String(error));
    return error.message;
  }
  return "accepted";
}

test("parseComparison parses the target, key, operator and operand", () => {
  const key = base64("k");
  assert.deepEqual(comparison('value("k") = "v"'), { target: "VALUE", key, value: base64("v") });
  assert.deepEqual(comparison('val( "k" )!="v"'), { target: "VALUE", result: "NOT_EQUAL", key, value: base64("v") });
  assert.deepEqual(comparison('version("k") > "3"'), { result: "GREATER", key, version: "3" });
  assert.deepEqual(comparison('create("k") < "4"'), { target: "CREATE", result: "LESS", key, createRevision: "4" });
  assert.deepEqual(comparison('MOD("k") = "5"'), { target: "MOD", key, modRevision: "5" });
  assert.deepEqual(comparison('lease("k") = "ff"'), { target: "LEASE", key, lease: "255" });
  assert.deepEqual(comparison('value("a\\nb") = "\\x00"'), { target: "VALUE", key: base64("a\nb"), value: "AA==" });
});

test("a malformed comparison says what is expected", () => {
  assert.match(refusal(parseComparison, "bad"), /malformed comparison: bad \(expected something like value/);
  assert.match(refusal(parseComparison, 'foo("k") = "1"'), /unknown target foo; allowed: create, mod, version/);
  assert.match(refusal(parseComparison, "value(k) = 1"), /the key must be in double quotes/);
  assert.match(refusal(parseComparison, 'value("k" = "1"'), /after the key: \) and =, !=, < or >/);
  assert.match(refusal(parseComparison, 'value("k") ! "1"'), /after the key/);
  assert.match(refusal(parseComparison, 'value("k") = 1'), /the operand must be in double quotes/);
  assert.match(refusal(parseComparison, 'value("k") = "1" x'), /end the line/);
  assert.match(refusal(parseComparison, 'mod("k") = "zz"'), /must be an integer/);
  assert.match(refusal(parseComparison, 'mod("k") = "99999999999999999999"'), /must be an integer/);
  assert.match(refusal(parseComparison, 'lease("k") = "zz"'), /hexadecimal/);
});

test("parseOperation handles arguments, quotes, flags and trailing comments", () => {
  const key = base64("a b");
  assert.deepEqual(operation('put "a b" c'), { requestPut: { key, value: base64("c") } });
  assert.deepEqual(operation("put 'a b' '\\n' --prev-kv  # why"), {
    requestPut: { key, value: base64("\\n"), prevKv: true },
  });
  assert.deepEqual(operation('put ü "\\xff" --lease=ff'), {
    requestPut: { key: base64("ü"), value: "/w==", lease: "255" },
  });
  assert.deepEqual(operation("get a --prefix --limit 2 --order DESCEND --sort-by MODIFY"), {
    requestRange: { key: base64("a"), rangeEnd: base64("b"), limit: "2", sortOrder: "DESCEND", sortTarget: "MOD" },
  });
  assert.deepEqual(operation('del "" --from-key --prev-kv'), {
    requestDeleteRange: { key: "AA==", rangeEnd: "AA==", prevKv: true },
  });
});

test("a malformed operation says what is wrong with the line", () => {
  assert.match(refusal(parseOperation, "frob a"), /invalid request in a transaction: frob a; allowed: get, put, del/);
  assert.match(refusal(parseOperation, "put a"), /put a: put needs a key and a value/);
  assert.match(refusal(parseOperation, "get"), /get: missing required argument 'key'/);
  assert.match(refusal(parseOperation, "get a --frob"), /unknown option '--frob'/);
  assert.match(refusal(parseOperation, "get a b --prefix"), /no range_end/);
  assert.match(refusal(parseOperation, "get a --limit x"), /Allowed: an integer/);
});

test("empty lines separate the parts of a transaction, and the final empty line is optional", () => {
  const reader = new TxnReader();
  const lines = ['version("k") = "0"', "", "put k 1", "get k", "", "del k"];
  for (const line of lines) assert.equal(reader.addLine(line), false);
  assert.equal(reader.partsRead, 2);
  const request = create(TxnRequestSchema, reader.request());
  assert.deepEqual([request.compare.length, request.success.length, request.failure.length], [1, 2, 1]);
  assert.equal(reader.addLine(""), true);
});

test("a transaction that ends before its success requests is rejected", () => {
  const reader = new TxnReader();
  reader.addLine('version("k") = "0"');
  assert.throws(() => reader.request(), /is incomplete/);
  reader.addLine("");
  assert.throws(() => reader.request(), /is incomplete/);
});

test("a quoting mistake in a transaction never turns a key into a range", () => {
  for (const [line, message] of [
    ['del "C:\\data\\old file"', /unknown escape/],
    ['put re "^\\d+$"', /unknown escape/],
    ['put k "\\ud800"', /unknown escape/],
    ['del "old file', /double quote is not closed/],
    ['del "old dir\\"', /double quote is not closed/],
    ["del 'old file", /single quote is not closed/],
    ['del "old"file', /follows a closing quote/],
    ["del 'it''s'", /follows a closing quote/],
  ] as const)
    assert.match(refusal(parseOperation, line), message);
  for (const key of ['old file"', 'dir/"old file"', "“old file”", "`old file`", "old\\ file", "#old key"])
    assert.match(refusal(parseOperation, `del ${key}`), /would delete a range/);
  for (const key of ["a\u00a0z", "a\u3000z", "it's", '{"a":1}', "#1"])
    assert.deepEqual(operation(`del ${key}`), { requestDeleteRange: { key: base64(key) } });
});

test("TxnReader reports the line number of an error, and never ignores a line", () => {
  const read = (text: string): void => {
    const reader = new TxnReader();
    for (const line of text.split("\n")) reader.addLine(line);
  };
  assert.match(refusal(read, '\nget a\ndel "a b'), /^line 3: del "a b: invalid syntax/);
  assert.match(refusal(read, "\nput a 1\n\n\nput a 2"), /^line 5: put a 2: the third empty line/);
  assert.equal(refusal(read, "\nput a 1\n\n\n\n \n"), "accepted");
  assert.match(refusal(read, "\rget a\r\rget b"), /not with CR alone/);
  assert.match(refusal(read, "\n".repeat(100_000)), /at most 100000 lines/);
});

test("TxnReader accepts comments after the end of a transaction, but rejects requests", () => {
  const reader = new TxnReader();
  for (const line of "\nput a 1\n\n\n# generated by deploy.sh\n\n  #put b 2".split("\n")) reader.addLine(line);
  assert.deepEqual(reader.request(), { compare: [], success: [parseOperation("put a 1")], failure: [] });
  assert.match(
    refusal((line) => reader.addLine(line), "put b 2 # late"),
    /^line 8: put b 2 # late: the third empty line/,
  );
});

test("a comment may follow a closing quote directly", () => {
  assert.deepEqual(operation('del "a b"# why'), operation('del "a b"'));
});

test("an error quotes non-ASCII words as they were written", () => {
  assert.match(refusal(parseOperation, "put a b 急à"), /too many arguments.*急à/);
});
