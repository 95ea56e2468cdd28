// Tests that the checker never ignores input silently: misspelt, extra and duplicate fields, and values that no model
// reads.

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkHistory, checkRecorded, readHistory, registerModel } from "../../../src/lab/checker/index.ts";
import { verdict } from "./verdict.ts";

type Fields = Readonly<Record<string, unknown>>;

const jsonLines = (records: readonly Fields[]): string => records.map((record) => JSON.stringify(record)).join("\n");
const jsonArray = (records: readonly Fields[]): string => `[${jsonLines(records).replaceAll("\n", ",\n")}]`;
const edn = (records: readonly Fields[]): string =>
  records
    .map((record) => Object.entries(record).map(([name, value]) => `:${name} ${JSON.stringify(value)}`))
    .map((fields) => `{${fields.join(" ").replaceAll("null", "nil")}}`)
    .join("\n");
const RUN = '{"type":"run","at":0,"format":"keelson-trace","version":1}';
const trace = (records: readonly Fields[]): string => `${RUN}\n${jsonLines(records)}`;

function warnings(text: string): readonly string[] {
  const read = readHistory(text);
  assert.ok(read.kind === "history", verdict(text));
  const result = checkRecorded(read.history);
  assert.ok(result.verdict !== "malformed", verdict(text));
  return (result.warnings ?? []).map(({ line, reason }) => `${line}: ${reason}`);
}

const WRITE = { process: "a", f: "write", value: 1, call: 0, return: 1 };
const READ = { process: "b", f: "read", call: 2, return: 3, output: 1 };

const operations = (seen: string): readonly Fields[] => [
  { process: 0, f: "put", key: "k", value: "1", call: 0, return: 1 },
  { process: 0, f: "cas", key: "k", value: ["2", "3"], call: 2, return: 3, output: false },
  { process: 1, f: "get", key: "k", call: 4, return: 5, output: seen },
];
const events = (seen: string): readonly Fields[] => [
  { process: 0, type: "invoke", f: "put", key: "k", value: "1" },
  { process: 0, type: "ok", f: "put" },
  { process: 1, type: "invoke", f: "get", key: "k" },
  { process: 1, type: "ok", f: "get", value: seen },
];
const traced = (seen: string): readonly Fields[] => [
  { type: "client-invoke", at: 1, operation: 1, client: "c", name: "put", key: "k", value: "1" },
  { type: "client-return", at: 2, operation: 1, client: "c", outcome: "ok" },
  { type: "client-invoke", at: 3, operation: 2, client: "c", name: "get", key: "k" },
  { type: "client-return", at: 4, operation: 2, client: "c", outcome: "ok", value: seen },
];

const FORMATS = [
  { name: "JSON lines of operations", records: operations, write: jsonLines, firstLine: 1 },
  { name: "a JSON array of operations", records: operations, write: jsonArray, firstLine: 1 },
  { name: "JSON lines of events", records: events, write: jsonLines, firstLine: 1 },
  { name: "EDN", records: events, write: edn, firstLine: 1 },
  { name: "a trace", records: traced, write: trace, firstLine: 2 },
];

/** Returns typos of a field name, plus a name that resembles no field. */
const misspellings = (name: string): readonly string[] => [name.toUpperCase(), `${name}s`, `_${name}`, "other"];

const renamed = (record: Fields, { from, to }: { readonly from: string; readonly to: string }): Fields =>
  Object.fromEntries(Object.entries(record).map(([name, value]) => [name === from ? to : name, value]));

for (const { name, records, write, firstLine } of FORMATS) {
  test(`${name}: a misspelt field is either rejected or does not change the verdict`, () => {
    for (const history of [records("1"), records("9")]) {
      const right = verdict(write(history));
      assert.deepEqual(warnings(write(history)), []);
      const cases = history.flatMap((record, index) =>
        Object.keys(record).flatMap((from) => misspellings(from).map((to) => ({ index, from, to }))),
      );
      for (const { index, from, to } of cases) {
        const inOne = history.map((record, at) => (at === index ? renamed(record, { from, to }) : record));
        for (const text of [inOne, history.map((record) => renamed(record, { from, to }))].map(write)) {
          const found = verdict(text);
          if (/^\d+: /.test(found)) continue;
          assert.notDeepEqual(warnings(text), [], text);
          // If every key field, or a trace line's type field, has an unrelated name, the checker can only warn.
          const isUndetectable = (from === "key" && to === "other") || (from === "type" && write === trace);
          if (!isUndetectable) assert.equal(found, right, text);
        }
      }
    }
  });

  test(`${name}: a misspelt result field is rejected with its line and name`, () => {
    const history = records("1");
    const last = history.at(-1) ?? {};
    const from = "output" in last ? "output" : "value";
    const found = verdict(write([...history.slice(0, -1), renamed(last, { from, to: "result" })]));
    const line = firstLine + history.length - 1;
    assert.match(found, new RegExp(`^${line}: unknown field .result.?, and no .${from}.?: rename or remove it$`));
  });

  test(`${name}: extra fields share one warning`, () => {
    const text = write(records("1").map((record) => ({ ...record, node: "n1", took: 3 })));
    assert.equal(verdict(text), verdict(write(records("1"))));
    assert.match(warnings(text).join("\n"), /^[12]: ignoring the unknown fields .node.?, .took.?$/);
  });
}

test("a misspelt return can't make an impossible history pass", () => {
  const ended = (record: Fields): Fields => renamed(record, { from: "return", to: "end" });
  assert.equal(
    verdict(jsonLines([ended(WRITE), READ])),
    '1: unknown field "end", and no "return": rename or remove it',
  );
  assert.equal(
    verdict(jsonLines([WRITE, ended({ ...READ, output: 99 })])),
    '2: "output" without "return": add the time of the return, or "outcome":"unknown"; it has the unknown field "end"',
  );
  const { return: _, ...unreturned } = READ;
  assert.match(verdict(jsonLines([WRITE, unreturned])), /^2: "output" without "return"/);
  assert.deepEqual(warnings(jsonLines([WRITE, { ...unreturned, outcome: "unknown" }])), [
    '2: ignoring "output" of an operation whose outcome is unknown',
  ]);
});

test("the error for a missing field lists the record's unknown fields", () => {
  assert.equal(
    verdict(jsonLines([renamed(WRITE, { from: "call", to: "start" })])),
    '1: "call", the time of the call, is missing; it has the unknown field "start"',
  );
  assert.match(verdict("{:process 0 :typ :invoke :f :read}"), /^1: an operation has no :type.*unknown field :typ$/);
});

test("a misspelt optional field in a history is rejected", () => {
  assert.match(verdict(jsonLines([{ ...WRITE, outcom: "fail" }])), /^1: unknown field "outcom", and no "outcome"/);
  assert.match(verdict(jsonLines([{ ...WRITE, kye: "a" }])), /^1: unknown field "kye", and no "key"/);
  assert.match(verdict("{:process 0 :type :invoke :f :inc :vaule 5}"), /^1: unknown field :vaule, and no :value/);
  assert.match(verdict('{:process 0 :type :invoke :f :write "value" 5}'), /^1: unknown field "value", and no :value/);
});

test("a read with its result in the value field is rejected instead of being treated as nil", () => {
  const read = renamed(READ, { from: "output", to: "value" });
  const refusal = '2: read takes no "value", and has no "output": write what it returned as "output"';
  assert.equal(verdict(jsonLines([WRITE, read])), refusal);
  assert.equal(
    verdict(
      jsonLines([
        { ...WRITE, value: ["k", 1] },
        { ...read, value: ["k", 1] },
      ]),
    ),
    refusal,
  );
  assert.deepEqual(warnings(jsonLines([WRITE, { ...read, output: 1 }])), []);
  assert.deepEqual(warnings(jsonLines([WRITE, { ...READ, value: "k" }])), [
    '2: ignoring the argument "k" of read, which takes none',
  ]);
});

test("an unknown field is not treated as a misspelling if another record has both fields", () => {
  const history = [
    { process: "c", f: "read", call: -2, return: -1 },
    WRITE,
    READ,
    { process: "a", f: "write", value: 2, call: 4 },
  ];
  const text = jsonLines(history.map((record) => ({ ...record, node: "n1" })));
  assert.equal(verdict(text), "linearizable register 4");
  assert.deepEqual(warnings(text), ['1: ignoring the unknown field "node"']);
  // The write's "result" field does not clear the suspicion, because the write has no "output".
  const results = [{ ...WRITE, result: "ok" }, renamed(READ, { from: "output", to: "result" })];
  assert.match(verdict(jsonLines(results)), /^2: unknown field "result", and no "output"/);
});

test("the error field of a failed or crashed operation causes no warning", () => {
  assert.deepEqual(warnings(jsonLines([WRITE, { process: "c", f: "write", value: 2, call: 4, error: "timeout" }])), []);
  const crashed = [...events("1"), { process: 2, type: "invoke", f: "get", key: "k" }];
  assert.deepEqual(warnings(edn([...crashed, { process: 2, type: "info", f: "get", error: "timeout" }])), []);
  assert.deepEqual(warnings(jsonLines([{ ...WRITE, error: "timeout" }])), ['1: ignoring the unknown field "error"']);
});

test("a duplicate field with different values is rejected", () => {
  const twice = (second: string) => `{"process":"b:","f":"read","output":[1,{"a":2}],"call":2,"return":3,${second}}`;
  const refusal = '2: field "output" occurs twice with different values: remove one';
  assert.equal(verdict(`${jsonLines([WRITE])}\n${twice('"output" : 1')}`), refusal);
  assert.equal(verdict(`[${jsonLines([WRITE])},\n${twice('"\\u006futput":1')}]`), refusal);
  assert.equal(verdict(twice('"call": 2')), "not-linearizable register 1");
  const map = (more: string) => `{:process 0 :type :invoke :f :write :value 1 ${more}}`;
  assert.equal(verdict(map(":value 2")), "1: field :value occurs twice with different values: remove one");
  assert.equal(warnings(map(":debug/value 2"))[0], "1: ignoring the unknown field :debug/value");
});

test("a history in which nothing returned gets a warning", () => {
  const says = "so the verdict says nothing about the system";
  assert.deepEqual(warnings("0 :invoke :write 1"), [`0: no operation returned successfully, ${says}`]);
  assert.deepEqual(warnings("[]"), [`0: the history has no operations, ${says}`]);
});

test("an application trace without client operations is rejected", () => {
  const run = RUN.replace("}", ',"programs":[{"name":"w1","kind":"app"}]}');
  assert.match(verdict(run), /^0: the trace contains app messages, but no client operations to check/);
  const call = { type: "client-invoke", at: 1, operation: 1, client: "w1", name: "put", key: "k", value: "v" };
  assert.equal(readHistory(`${run}\n${JSON.stringify(call)}`).kind, "history");
});

test("skipped events in Jepsen logs and EDN cause a warning, except for nemesis events", () => {
  const log = "INFO jepsen.util - 0 :invoke :write 1\nINFO jepsen.util - 0 :ok :write 1\n";
  const rows = "[0 :invoke :write 1]\n[0 :ok :write 1]\n";
  const cases: readonly (readonly [string, RegExp])[] = [
    [`${log}INFO jepsen.util - :nemesis :invoke :start nil\nINFO jepsen.core - {:type :ok :f :read}`, /^$/],
    [`${log}INFO jepsen.util - :c1 :invoke :read nil`, /^3: ignoring a call of process :c1/],
    [`${log}INFO jepsen.util - c1 :invoke :read nil\nc1 :ok :read 9`, /^3: ignoring "c1 :invoke.*1 more like it/],
    [`${log}INFO my.test - 1 :invoke :read nil`, /^3: ignoring "INFO my.test/],
    [`${log}1 invoke :read nil`, /^3: ignoring "1 invoke/],
    [`${log}1 :invoke :write :x 3`, /^3: ignoring extra items after the value/],
    [`${log}1 :invoke :write 3\n1 :info :write 3 :timeout`, /^$/],
    [`${rows}[:nemesis :invoke :start nil]`, /^$/],
    [`${rows}[:c1 :invoke :read nil]`, /^3: ignoring a call of process :c1/],
    [`${rows}[1 :invoke :write :x 3]`, /^3: ignoring extra items after the value/],
    [
      `${rows}{:process 1 :type :invoke :f :read :time #inst "2026-01-01"}`,
      /^3: ignoring :time, which is not a number/,
    ],
  ];
  for (const [text, expected] of cases) assert.match(warnings(text).join("\n"), expected, text);
});

test("results and keys that the model doesn't read get a warning", () => {
  const cas = { ...WRITE, f: "cas", value: [null, 1] };
  const cases: readonly (readonly [readonly Fields[], RegExp])[] = [
    [
      [
        { ...WRITE, output: "OK" },
        { ...WRITE, output: 1 },
        { ...cas, output: false },
      ],
      /^$/,
    ],
    [[{ ...WRITE, f: "lock", value: null, output: false }], /^1: ignoring the result false of lock: it counts as/],
    [[{ ...cas, output: "false" }], /^1: ignoring the result "false" of cas/],
    [[{ ...WRITE, f: "contains", output: 1 }], /^1: ignoring the result 1 of contains: only true and false/],
    [[{ ...WRITE, f: "add", key: "a" }, READ], /^2: read names no key, so it is checked separately from all keys$/],
  ];
  for (const [history, expected] of cases) assert.match(warnings(jsonLines(history)).join("\n"), expected);
});

test("a history is not called linearizable if an operation or an observation was not checked", () => {
  const log = "0 :invoke :write 1\n0 :ok :write 1\n";
  const unchecked = [
    "[]",
    "0 :invoke :write 1\n0 :fail :write 1",
    `${log}:final :invoke :read nil\n:final :ok :read nil`,
    `${log}c1 :invoke :read nil\nc1 :ok :read 9`,
    `${log}1 :invoke :read :x nil\n1 :ok :read 1 9`,
    trace([...traced("1").slice(0, 3), { ...traced("9")[3], type: "client-result" }]),
    jsonLines([0, 2].map((call) => ({ process: "a", f: "increment", output: 1, call, return: call + 1 }))),
    jsonLines([
      { ...WRITE, f: "add" },
      { ...READ, f: "contains", value: 1, output: 0 },
    ]),
    jsonLines([{ ...WRITE, f: "cas", value: [null, 1], output: 0 }]),
    jsonLines([{ ...WRITE, f: "lock", value: null, output: false }]),
    jsonLines([
      { ...WRITE, f: "add", key: "a" },
      { ...READ, output: 0 },
    ]),
  ];
  for (const text of unchecked) assert.match(verdict(text), /^unknown /, text);
  assert.match(verdict(`${log}:final :invoke :read nil\n1 :invoke :read nil\n1 :ok :read 9`), /^not-linearizable /);
  const checked = [
    `${log}:nemesis :invoke :start nil\n1 :invoke :read nil\n1 :ok :read 1 :hint 3`,
    jsonLines([{ ...WRITE, output: { revision: 7 }, node: "n1" }, READ]),
    jsonLines([{ ...WRITE, output: 0 }, READ]),
    jsonLines([{ ...WRITE, f: "add", output: "done" }, READ]),
  ];
  for (const text of checked) assert.match(verdict(text), /^linearizable /, text);
});

test("a failed cas writes nothing, with [key value] pairs and in the transactions model", () => {
  const write = { ...WRITE, value: ["k", 1] };
  const cas = { process: "a", f: "cas", value: ["k", [5, 6]], call: 2, return: 3 };
  assert.equal(verdict(jsonLines([write, { ...cas, output: ["k", false] }])), "linearizable cas-register 2");
  const amongTransactions = (seen: number) =>
    jsonLines([
      { ...WRITE, f: "txn", value: [["w", "k", 1]] },
      { ...cas, key: "k", value: [5, 6], output: false },
      { ...READ, key: "k", call: 4, return: 5, output: seen },
    ]);
  assert.equal(verdict(amongTransactions(1)), "linearizable transactions 3");
  assert.equal(verdict(amongTransactions(6)), "not-linearizable transactions 3");
  assert.deepEqual(warnings(amongTransactions(1)), []);
  const long = { ...WRITE, f: "txn", value: [["w", "k", 1, 2]] };
  assert.match(verdict(jsonLines([long])), /^1: step .* has more than three parts/);
});

test("a cas may be written [key from to], in every format", () => {
  const history = (from: string): readonly Fields[] => [
    { process: 0, f: "write", value: ["a", "old"], output: ["a", "old"] },
    { process: 0, f: "cas", value: ["a", from, "new"], output: ["a", from, "new"] },
    { process: 0, f: "read", value: ["b", null], output: ["b", null] },
    { process: 0, f: "read", value: ["a", null], output: ["a", "new"] },
  ];
  const asEvents = (records: readonly Fields[]): readonly Fields[] =>
    records.flatMap(({ output, ...call }) => [
      { ...call, type: "invoke" },
      { ...call, type: "ok", value: output },
    ]);
  const logLine = ({ type, f, value }: Fields) => `0 :${type} :${f} ${JSON.stringify(value).replace("null", "nil")}`;
  const writers: readonly ((records: readonly Fields[]) => string)[] = [
    (records) => jsonLines(records.map((record, at) => ({ ...record, call: 2 * at, return: 2 * at + 1 }))),
    (records) => jsonLines(asEvents(records)),
    (records) => edn(asEvents(records)),
    (records) => asEvents(records).map(logLine).join("\n"),
  ];
  for (const write of writers) {
    assert.equal(verdict(write(history("old"))), "linearizable cas-register 4");
    assert.deepEqual(warnings(write(history("old"))), []);
    assert.equal(verdict(write(history("other"))), "not-linearizable cas-register 4");
  }
  assert.match(
    verdict("0 :invoke :write 1\n1 :invoke :cas [:a 1 2]"),
    /^2: a cas takes \[from to\], or \[key from to\]/,
  );
});

test("checkHistory rejects misspelt returned and output fields, and accepts a JSON round trip", () => {
  const check = (...history: readonly Fields[]) =>
    checkHistory({ model: registerModel(), history: JSON.parse(JSON.stringify(history)) }).verdict;
  const write = { process: "a", input: { kind: "write", value: 1 }, invokedAt: 0 };
  const read = { process: "b", input: { kind: "read" }, invokedAt: 2 };
  assert.throws(() => check(write, { ...read, return: { at: 3, output: 9 } }), {
    name: "RangeError",
    message: 'operation 1: unknown field "return", and no "returned": rename or remove it',
  });
  assert.throws(() => check(write, { ...read, returned: { at: 3, result: 1 } }), /operation 1: unknown field "result"/);
  assert.equal(check({ ...write, id: 1 }, { ...read, id: 2, returned: { at: 3, output: 1 } }), "linearizable");
});
