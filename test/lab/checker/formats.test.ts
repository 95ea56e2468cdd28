// Tests every history format that the checker reads: interpretation, verdicts, and errors for malformed input.

import assert from "node:assert/strict";
import { test } from "node:test";
import { verdict } from "./verdict.ts";

const log = (...events: readonly string[]): string =>
  events.map((event) => `INFO  jepsen.util - ${event.split(" ").join("\t")}\n`).join("");

test("Jepsen log: reads, writes and cas are parsed among lines from other loggers", () => {
  const text =
    "INFO  jepsen.core - Worker 0 starting\nWARN  jepsen.util - nothing to do\n" +
    log("0 :invoke :read nil", ":nemesis :info :start nil", "1 :invoke :write 3", "0 :ok :read nil", "1 :ok :write 3") +
    "INFO  jepsen.util - 2\t:invoke\t:cas\t[3 4]\nINFO  jepsen.util - 2 \t:ok :cas \t[3 4] \t:hint 7\n" +
    "2026-03-01 12:00:00,123{GMT}\tINFO\t[jepsen worker 0] jepsen.util: 3\t:invoke\t:read\tnil\n" +
    "2026-03-01 12:00:00,124{GMT}\tINFO\t[jepsen worker 0] jepsen.util: 3\t:ok\t:read\t4\n";
  assert.equal(verdict(text), "linearizable cas-register 4");
  assert.equal(verdict(text.replace(":ok\t:read\t4", ":ok\t:read\t3")), "not-linearizable cas-register 4");
});

test("Jepsen log: console output with thread names and ANSI colours is parsed", () => {
  const event = (process: number, words: string) =>
    `INFO [2026-04-05 06:07:08,${100 + process}] jepsen worker ${process} - jepsen.util ${process}\t${words}\n`;
  const text = (seen: number) =>
    "INFO [2026-04-05 06:07:08,099] main - jepsen.core Running test\n" +
    event(0, ":invoke\t:write\t5") +
    event(0, ":ok\t:write\t5") +
    event(1, ":invoke\t:read\tnil") +
    event(1, `:ok\t:read\t${seen}`);
  assert.equal(verdict(text(5)), "linearizable register 2");
  assert.equal(verdict(text(6)), "not-linearizable register 2");
  const coloured = text(6).replaceAll("INFO", "\u001B[1;34mINFO\u001B[0m").replaceAll(":ok", "\u001B[32m:ok\u001B[m");
  assert.equal(verdict(coloured), "not-linearizable register 2");
});

test("Jepsen log: lines without a logger prefix are parsed, as in history.txt", () => {
  const text = "0\t:invoke\t:write\t1\n0\t:ok\t:write\t1\n1\t:invoke\t:read\tnil\n1\t:ok\t:read\t";
  assert.equal(verdict(`${text}1\n`), "linearizable register 2");
  assert.equal(verdict(`${text}2\n`), "not-linearizable register 2");
});

test("Jepsen log: :info events and timeouts have an unknown outcome", () => {
  const lost = log(
    "0 :invoke :write 1",
    "0 :info :write :timed-out",
    "1 :invoke :read nil",
    "1 :fail :read :timed-out",
  );
  for (const seen of ["nil", "1"]) {
    assert.equal(verdict(lost + log("2 :invoke :read nil", `2 :ok :read ${seen}`)), "linearizable register 3", seen);
  }
  assert.equal(verdict(lost + log("2 :invoke :read nil", "2 :ok :read 2")), "not-linearizable register 3");
  const twice = log("2 :invoke :read nil", "2 :ok :read 1", "2 :invoke :read nil", "2 :ok :read nil");
  assert.equal(verdict(lost + twice), "not-linearizable register 4");
});

test("a failed write has no effect, and the meaning of a failed cas depends on the history format", () => {
  const failed = log("0 :invoke :write 1", "0 :fail :write 1", "1 :invoke :read nil", "1 :ok :read 1");
  assert.equal(verdict(failed), "not-linearizable register 2");
  const cas = log("0 :invoke :write 1", "0 :ok :write 1", "0 :invoke :cas [1 2]", "0 :fail :cas [1 2]");
  assert.equal(verdict(cas), "not-linearizable cas-register 2");
  assert.equal(verdict(cas, { failedCas: "no-effect" }), "linearizable cas-register 2");
  assert.equal(
    verdict(cas.replace(":fail\t:cas\t[1\t2]", ":fail\t:cas\t[1 2]\t:refused")),
    "linearizable cas-register 2",
  );
  const edn = `[{:process 0 :type :invoke :f :write :value 1} {:process 0 :type :ok :f :write :value 1}
    {:process 0 :type :invoke :f :cas :value [1 2]} {:process 0 :type :fail :f :cas :value [1 2]}]`;
  assert.equal(verdict(edn), "linearizable cas-register 2");
  assert.equal(verdict(edn, { failedCas: "refused" }), "not-linearizable cas-register 2");
});

test("EDN: vectors, lists and one map per line are parsed, skipping tags, comments and discarded values", () => {
  const maps = [
    "{:type :invoke, :f :write, :value 1, :process 0, :time 3e4, :error [:oops {:a #{1 2} :b 1/2}]}",
    '#jepsen.history.Op{:index 1, :type :ok, :f :write, :value 1, :process 0, :note "a \\"quoted\\" \\u0041"}',
    "{:type :info, :f :start, :process :nemesis, :value nil}",
    "{:type :invoke, :f :read, :value nil, :process 1}",
    '#_{:ignored true} {:type :ok, :f :read, :value 1, :process 1, :at #inst "2026-01-01", :c \\a} ; said\n',
  ];
  assert.equal(verdict(`; a comment\n[${maps.join("\n")}]`), "linearizable register 2");
  assert.equal(verdict(`(${maps.join(" ")})`), "linearizable register 2");
  assert.equal(verdict(maps.join("\n")), "linearizable register 2");
  assert.equal(verdict(`{:name "test" :history [${maps.join(",")}]}`), "linearizable register 2");
});

test("history lines may end with CRLF or CR", () => {
  const text = log("0 :invoke :write 1", "0 :ok :write 1", "1 :invoke :read nil", "1 :ok :read 2");
  assert.equal(verdict(text.replaceAll("\n", "\r\n")), "not-linearizable register 2");
  assert.equal(verdict(text.replaceAll("\n", "\r")), "not-linearizable register 2");
  const commented = "[0 :invoke :read nil] ; a comment ends with its line\r[0 :ok :read 2]";
  assert.equal(verdict(commented), "not-linearizable register 1");
});

test("EDN: events as vectors, namespaced keywords, and :info events without a process are accepted", () => {
  const rows =
    "[7 :invoke :write 1]\n[:nemesis :info :start nil]\n[7 :info :write 1 :conn-lost]\n[8 :invoke :read nil]\n";
  assert.equal(verdict(`${rows}[8 :ok :read 1]`), "linearizable register 2");
  assert.equal(verdict(`[${rows}[8 :ok :read 2]]`), "not-linearizable register 2");
  const spaced =
    "{:op/process 0 :op/type :invoke :op/f :client/read}\n{:process nil :type :info :f :log}\n" +
    "{:op/process 0 :op/type :type/ok :op/f :client/read :op/value 5}\n";
  assert.equal(verdict(spaced), "not-linearizable register 1");
  assert.equal(verdict("{:process nil :type :invoke :f :read}"), "1: an operation has no :process");
});

const edn = (...operations: readonly string[]): string =>
  operations
    .map((operation) => `{${operation.replace(/^(\d+) (\S+) (\S+)/, ":process $1, :type $2, :f $3")}}\n`)
    .join("");

test("EDN: put, get and append by key", () => {
  const text = edn(
    '0 :invoke :append :key "a" :value "x"',
    '1 :invoke :get :key "b" :value nil',
    '1 :ok :get :key "b" :value ""',
    '0 :ok :append :key "a" :value "x"',
    '0 :invoke :append :key "a" :value "y"',
    '0 :ok :append :key "a" :value "y"',
    '1 :invoke :get :key "a" :value nil',
    '1 :ok :get :key "a" :value "xy"',
  );
  assert.equal(verdict(text), "linearizable key-value 4");
  assert.equal(verdict(text.replace('"xy"', '"yx"')), "not-linearizable key-value 4");
});

test("EDN: [key value] pairs are distinguished from the [from to] argument of a cas", () => {
  const keyed = edn(
    "0 :invoke :write :value [7 1]",
    "0 :ok :write :value [7 1]",
    "0 :invoke :cas :value [7 [1 2]]",
    "0 :ok :cas :value [7 [1 2]]",
    "1 :invoke :read :value [8 nil]",
    "1 :ok :read :value [8 nil]",
    "1 :invoke :read :value [7 nil]",
    "1 :ok :read :value [7 2]",
  );
  assert.equal(verdict(keyed), "linearizable cas-register 4");
  assert.equal(verdict(keyed.replace(":value [7 2]}", ":value [7 1]}")), "not-linearizable cas-register 4");
  const plain = edn("0 :invoke :cas :value [1 2]", "0 :info :cas :value [1 2]", "1 :invoke :read :value nil");
  assert.equal(verdict(plain), "unknown cas-register 2");
  const vectors = edn(
    "0 :invoke :write :value [7 1]",
    "0 :ok :write :value [7 1]",
    "1 :invoke :read :value nil",
    "1 :ok :read :value [7 1]",
  );
  assert.equal(verdict(vectors), "linearizable register 2");
});

test("EDN: [key value] pairs are recognized for locks, deletes, transactions and sets", () => {
  const pair = (process: number, name: string, called: string, returned = called) =>
    edn(`${process} :invoke ${name} :value ${called}`, `${process} :ok ${name} :value ${returned}`);
  const locks = (second: string) => pair(1, ":acquire", "[:a nil]") + pair(2, ":acquire", `[${second} nil]`);
  assert.equal(verdict(locks(":b")), "linearizable mutex 2");
  assert.equal(verdict(locks(":a")), "not-linearizable mutex 2");
  const deleted = (key: number) =>
    pair(0, ":write", "[4 1]") + pair(0, ":delete", `[${key} nil]`) + pair(1, ":read", "[4 nil]", "[4 nil]");
  assert.equal(verdict(deleted(4)), "linearizable key-value 3");
  assert.equal(verdict(deleted(5)), "not-linearizable key-value 3");
  const stores = (seen: string) =>
    pair(0, ":txn", "[7 [[:w :x 1]]]") + pair(1, ":txn", "[8 [[:r :x nil]]]", `[8 [[:r :x ${seen}]]]`);
  assert.equal(verdict(stores("nil")), "linearizable transactions 2");
  assert.equal(verdict(stores("1")), "not-linearizable transactions 2");
  const alone = (seen: string) => pair(0, ":add", "[4 7]") + pair(1, ":read", "[4 nil]", seen);
  assert.equal(verdict(alone("#{7}")), "linearizable set 2");
  assert.equal(verdict(alone("#{8}")), "not-linearizable set 2");
  const both = alone("[4 #{7}]") + pair(1, ":read", "[4 nil]", "#{7}");
  assert.equal(verdict(both), "6: the result of read is not a [key value] pair for its key");
  const mixed = pair(0, ":acquire", "[:a nil]") + pair(0, ":release", "nil");
  assert.equal(verdict(mixed), "3: release names no key, but acquire of line 1 does: [key value]");
});

test("a mutex: a held lock can't be acquired, unless its release may have happened", () => {
  const twice = edn("0 :invoke :acquire", "0 :ok :acquire", "1 :invoke :acquire", "1 :ok :acquire");
  assert.equal(verdict(twice), "not-linearizable mutex 2");
  assert.equal(
    verdict(
      edn("0 :invoke :acquire", "0 :ok :acquire", "0 :invoke :release", "0 :info :release") +
        twice.split("\n").slice(2).join("\n"),
    ),
    "linearizable mutex 3",
  );
  assert.equal(
    verdict(edn("0 :invoke :acquire", "0 :ok :acquire", "1 :invoke :acquire", "1 :fail :acquire")),
    "linearizable mutex 2",
  );
});

const done = (process: number, name: string, called: string, returned = called) =>
  edn(`${process} :invoke ${name} :value ${called}`, `${process} :ok ${name} :value ${returned}`);

test("the owner-aware mutex takes the owner from the argument, or else from the process", () => {
  const stolen = done(1, ":acquire", "nil") + done(2, ":release", "nil");
  assert.equal(verdict(stolen), "linearizable mutex 2");
  assert.equal(verdict(stolen, { model: "owner-aware-mutex" }), "not-linearizable owner-aware-mutex 2");
  const named = done(1, ":acquire", '"ann"') + done(2, ":release", '"ann"');
  assert.equal(verdict(named, { model: "owner-aware-mutex" }), "linearizable owner-aware-mutex 2");
  const keyed = done(1, ":acquire", "[:a nil]") + done(2, ":acquire", "[:b nil]") + done(1, ":release", "[:a nil]");
  assert.equal(verdict(keyed, { model: "owner-aware-mutex" }), "linearizable owner-aware-mutex 3");
});

test("model inference distinguishes counters from sets by their read results", () => {
  const counter = done(0, ":add", "2") + done(0, ":add", "3");
  assert.equal(verdict(counter + done(1, ":read", "nil", "5")), "linearizable counter 3");
  assert.equal(verdict(counter + done(1, ":read", "nil", "3")), "not-linearizable counter 3");
  assert.equal(verdict(counter + done(1, ":read", "nil", "#{3 2}")), "linearizable set 3");
  assert.equal(verdict(counter + done(1, ":read", "nil", "[3]")), "not-linearizable set 3");
  const steps = done(0, ":increment", "nil") + done(0, ":decrement", "3") + done(1, ":read", "nil", "-2");
  assert.equal(verdict(steps), "linearizable counter 3");
  assert.equal(verdict(steps, { initial: 1 }), "not-linearizable counter 3");
  const json = (answer: boolean) =>
    `{"process":0,"f":"add","value":"x","call":0,"return":1}\n{"process":0,"f":"contains","value":"x","call":2,"return":3,"output":${answer}}`;
  assert.equal(verdict(json(true)), "linearizable set 2");
  assert.equal(verdict(json(false)), "not-linearizable set 2");
  const keyed =
    done(0, ":add", "[7 1]") + done(1, ":read", "[8 nil]", "[8 #{}]") + done(1, ":read", "[7 nil]", "[7 #{1}]");
  assert.equal(verdict(keyed), "linearizable set 3");
});

test("the checker assumes a FIFO queue unless the unordered-queue model is selected", () => {
  const queue = done(0, ":enqueue", "1") + done(0, ":enqueue", "2") + done(1, ":dequeue", "nil", "2");
  assert.equal(verdict(queue), "not-linearizable fifo-queue 3");
  assert.equal(verdict(queue, { model: "unordered-queue" }), "linearizable unordered-queue 3");
  const drained = (values: string) =>
    done(0, ":enqueue", "1") + done(0, ":enqueue", "2") + done(1, ":drain", "nil", values);
  assert.equal(verdict(drained("[1 2]")), "linearizable fifo-queue 3");
  assert.equal(verdict(drained("[1 3]")), "not-linearizable fifo-queue 3");
  const empty = edn("1 :invoke :dequeue :value nil", "1 :fail :dequeue :value :empty");
  assert.equal(verdict(empty + queue.replace(/2\}\n$/, "1}\n")), "linearizable fifo-queue 4");
});

test("operation names are recognized regardless of case, punctuation and namespace", () => {
  const history = (seen: number) =>
    done(0, '"Put"', "1") + done(0, ":compareAndSet", "[1 2]") + done(1, ":client/Get", "nil", String(seen));
  assert.equal(verdict(history(2)), "linearizable cas-register 3");
  assert.equal(verdict(history(1)), "not-linearizable cas-register 3");
});

test("appending a non-string value selects the list semantics of the transactions model", () => {
  const list = done(0, ":append", "[5 1]") + done(0, ":append", "[5 2]");
  assert.equal(verdict(list + done(1, ":read", "[5 nil]", "[5 [1 2]]")), "linearizable transactions 3");
  assert.equal(verdict(list + done(1, ":read", "[5 nil]", "[5 [2 1]]")), "not-linearizable transactions 3");
});

test("transactions without an operation name are recognized by their steps, in EDN and JSON", () => {
  const text = (seen: string) => `{:process 1, :type :invoke, :value [[:append x 1] [:r x]]}
    {:process 1, :type :ok, :value [[:append x 1] [:r x [${seen}]]]}`;
  assert.equal(verdict(text("1")), "linearizable transactions 1");
  assert.equal(verdict(text("1 2")), "not-linearizable transactions 1");
  const events = ["invoke", "ok"].map((type) => ({ process: 0, type, value: [["append", "x", 1]] }));
  assert.equal(verdict(JSON.stringify(events)), "linearizable transactions 1");
  assert.equal(verdict('{"process":0,"type":"invoke","value":3}'), '1: "f", the operation, is missing or not a string');
});

test("the transactions model requires reads from a single snapshot", () => {
  const text = (seen: string) =>
    edn(
      "0 :invoke :txn :value [[:w :x 1] [:w :y 1]]",
      "0 :ok :txn :value [[:w :x 1] [:w :y 1]]",
      "1 :invoke :txn :value [[:r :x nil] [:append :l 5] [:r :y nil] [:r :l nil]]",
      `1 :ok :txn :value [[:r :x 1] [:append :l 5] [:r :y ${seen}] [:r :l [5]]]`,
    );
  assert.equal(verdict(text("1")), "linearizable transactions 2");
  assert.equal(verdict(text("nil")), "not-linearizable transactions 2");
});

test("a register's initial value is nil unless the history implies 0", () => {
  const read = (value: string) => edn("0 :invoke :read :value nil", `0 :ok :read :value ${value}`);
  assert.equal(verdict(read("nil")), "linearizable register 1");
  assert.equal(verdict(read("0")), "linearizable register 1");
  assert.equal(verdict(read("5")), "not-linearizable register 1");
  assert.equal(verdict(read("nil") + read("0")), "not-linearizable register 2");
  assert.equal(verdict(read("5"), { initial: 5 }), "linearizable register 1");
  assert.equal(verdict(read("0"), { initial: null }), "not-linearizable register 1");
});

test("an initial value of 0 can be inferred from an operation with an unknown outcome", () => {
  const crashed = edn("0 :invoke :cas :value [0 3]", "0 :info :cas :value [0 3]");
  const read = (value: string) => edn("1 :invoke :read :value nil", `1 :ok :read :value ${value}`);
  assert.equal(verdict(crashed + read("3")), "linearizable cas-register 2");
  assert.equal(verdict(crashed + read("4")), "not-linearizable cas-register 2");
  assert.equal(verdict(read("nil") + crashed + read("3")), "not-linearizable cas-register 3");
  const transaction = edn("0 :invoke :txn :value [[:cas :x [0 3]]]", "2 :invoke :txn :value [[:r :x nil]]");
  assert.equal(
    verdict(`${transaction}{:process 2 :type :ok :f :txn :value [[:r :x 3]]}`),
    "linearizable transactions 2",
  );
});

test("JSON lines: each line may be a complete operation or a single event", () => {
  const operations = (seen: string) =>
    [
      '{"process":"a","f":"put","key":"k","value":"1","call":0,"return":1.5}',
      '{"process":"b","f":"cas","key":"k","value":["1","2"],"call":2,"return":3,"output":true}',
      '{"process":"b","f":"append","key":"k","value":"!","call":4}',
      `{"process":"c","f":"get","key":"k","call":5,"return":6,"output":${JSON.stringify(seen)}}`,
    ].join("\n");
  assert.equal(verdict(operations("2")), "linearizable key-value 4");
  assert.equal(verdict(operations("2!")), "linearizable key-value 4");
  assert.equal(verdict(operations("1")), "not-linearizable key-value 4");
  const events = '{"process":1,"type":"invoke","f":"write","value":1}\n{"process":1,"type":"ok","f":"write"}\n';
  assert.equal(verdict(events), "linearizable register 1");
});

test("Keelson trace: client events are checked as a history", () => {
  const trace = (seen: string) =>
    [
      '{"type":"run","at":0,"format":"keelson-trace","version":0,"producer":"t","name":"n","seed":"1","replicas":[],"clients":["c"]}',
      '{"type":"client-invoke","at":1,"operation":1,"client":"c","name":"put","key":"k","value":"v"}',
      '{"type":"send","at":1.5,"id":1,"from":"a","to":"b","message":"m","bytes":1}',
      '{"type":"client-return","at":2,"operation":1,"client":"c","outcome":"ok"}',
      '{"type":"client-invoke","at":3,"operation":2,"client":"c","name":"get","key":"k"}',
      `{"type":"client-return","at":4,"operation":2,"client":"c","outcome":"ok","value":"${seen}"}`,
    ].join("\n");
  assert.equal(verdict(trace("v")), "linearizable key-value 2");
  assert.equal(verdict(trace("w")), "not-linearizable key-value 2");
});

test("Keelson trace: the result of a cas says whether it swapped", () => {
  const trace = (result: string) =>
    [
      '{"type":"run","at":0,"format":"keelson-trace","version":0,"producer":"t","name":"n","seed":"1","replicas":[],"clients":["c"]}',
      '{"type":"client-invoke","at":1,"operation":1,"client":"c","name":"put","key":"k","value":"v"}',
      '{"type":"client-return","at":2,"operation":1,"client":"c","outcome":"ok"}',
      '{"type":"client-invoke","at":3,"operation":2,"client":"c","name":"cas","key":"k","value":["w","x"]}',
      `{"type":"client-return","at":4,"operation":2,"client":"c","outcome":"ok","value":"${result}"}`,
    ].join("\n");
  assert.equal(verdict(trace("refused")), "linearizable key-value 2");
  assert.equal(verdict(trace("swapped")), "not-linearizable key-value 2");
});

test("malformed histories are reported with a line number", () => {
  const cases: readonly (readonly [string, RegExp])[] = [
    ["", /^1: the history is empty/],
    ["nothing here\n", /^1: no operation found/],
    ['\nrun 7\n\n{"process":0}', /^2: "run 7" is neither JSON nor EDN; remove the text before .* in line 4$/],
    ['// run 7\n[{"process":0}]', /^1: "\/\/ run 7" is neither JSON nor EDN/],
    ['# run 7\n{"process":0}', /^1: "# run 7" is neither JSON nor EDN/],
    ["; made by hand\nrun 7\n{:process 0}", /^2: "run 7" is neither JSON nor EDN/],
    [log("0 :ok :read nil"), /^1: process 0 completes read without invoking it/],
    [
      log("0 :invoke :read nil", "0 :invoke :read nil"),
      /^2: process 0 invokes read while its read from line 1 is still pending/,
    ],
    [log("0 :invoke :read nil", "0 :ok :write 1"), /^2: process 0 completes write, but invoked read in line 1/],
    [log("0 :invoke :frobnicate nil"), /^1: operation "frobnicate" is unknown/],
    [log("0 :invoke :read nil", "0 :done :read 1"), /^2: :done is not an event type/],
    [log("0 :invoke :write 1", "0 :ok :write 1").replace("1\n", "[1\n"), /^1: "\[" is never closed/],
    ["[{:process 0 :type :invoke :f :read}\n{:process 0 :type", /^1: "\[" is never closed|^2: /],
    ["[{:process 0 :type :invoke}]", /^1: an operation has no :f/],
    ["[{:type :invoke :f :read}]", /^1: an operation has no :process/],
    ["[{:process 0 :f :read}]", /^1: an operation has no :type/],
    ["[1 2]", /^1: expected an operation map/],
    ["{:a}", /^1: a map has a key without a value/],
    ["[".repeat(5000), /^1: nested deeper/],
    ['{"process":1,"f":"read","call":2,"return":1}', /^1: "return" 1 is before "call" 2/],
    ['{"process":1,"f":"read"', /^1: not JSON/],
    ['{"process":1,"f":"write","call":0,"value":NaN}', /^1: not JSON: .*NaN/],
    ['[\n{"process":1,"f":"read","call":0},\n{"process":1,}\n]', /^3: not JSON/],
    ['[\n{"process":1,"f":"read","call":0},\n\n{"process":1}\n]', /^4: "f", the operation, is missing/],
    [edn("0 :invoke :cas :value 3"), /^1: a cas takes \[from to\]/],
  ];
  for (const [text, expected] of cases) assert.match(verdict(text), expected);
  const list = edn("0 :invoke :append :value 3 :key 1");
  assert.match(verdict(list, { model: "key-value" }), /^1: an append to a key takes a string/);
  const options = { model: "register" } as const;
  assert.match(verdict(log("0 :invoke :cas [1 2]"), options), /^1: operation "cas" is not supported by model register/);
});

test("a process ID that is reused after an :info event denotes a new process", () => {
  const text = log(
    "0 :invoke :write 1",
    "0 :info :write 1",
    "0 :invoke :read nil",
    "0 :ok :read nil",
    "1 :invoke :read nil",
    "1 :ok :read 1",
  );
  assert.equal(verdict(text), "linearizable register 3");
});
