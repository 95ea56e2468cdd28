import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../base/index.ts";
import type { JsonObject, ParsedDatagram } from "../../protocol.ts";
import { classifyMessage } from "./classify-message.ts";
import { MaelstromLines } from "./lines.ts";
import { MAELSTROM_PROTOCOL } from "./protocol.ts";

const VALUE = 700_001;

/** Nodes that have been sent a write with the id 1, and a read with the id 2. */
function nodes() {
  const lines = new MaelstromLines({ nodes: ["n0", "n1", "n2"], clients: ["c1", "c2"] });
  const request = { src: "c1", dst: "n0", leader: "n0", key: "5" };
  const requests = [
    lines.encode({ ...request, type: "put", MID: "1", value: String(VALUE) }),
    lines.encode({ ...request, type: "get", MID: "2" }),
  ];
  const print = (src: string, dest: string, body: JsonObject) => lines.parse(JSON.stringify({ src, dest, body }), src);
  const answer = (body: JsonObject) => summaryOf(print("n0", "c1", body)?.parsed);
  /** Delivers a message between nodes, and returns the leader that it names. */
  const pass = (src: string, dest: string, body: JsonObject) => {
    const { parsed, relay } = print(src, dest, body) ?? {};
    relay?.onDelivery();
    return parsed?.kind === "peer" ? parsed.message.leader : undefined;
  };
  return { lines, requests, print, answer, pass };
}

function summaryOf(parsed: ParsedDatagram | undefined): string {
  if (parsed?.kind === "incorrect") return parsed.reason;
  return parsed?.kind === "answer" ? `${parsed.message.type} ${parsed.message.value}` : String(parsed?.kind);
}

test("init and client requests are encoded in Maelstrom's format, with integer keys and values", () => {
  const { lines, requests, print } = nodes();
  assert.deepEqual(
    [...requests, lines.greeting("n1")].map((line) => JSON.parse(line)),
    [
      { id: 1, src: "c1", dest: "n0", body: { type: "write", msg_id: 1, key: 5, value: VALUE } },
      { id: 2, src: "c1", dest: "n0", body: { type: "read", msg_id: 2, key: 5 } },
      { id: 3, src: "c0", dest: "n1", body: { type: "init", msg_id: 1, node_id: "n1", node_ids: ["n0", "n1", "n2"] } },
    ],
  );
  assert.equal(print("n1", "c0", { type: "init_ok", in_reply_to: 1 })?.parsed.kind, "hello");
});

for (const [body, meaning] of [
  [{ type: "write_ok", in_reply_to: 1 }, /^ok undefined$/],
  [{ type: "read_ok", in_reply_to: 2, value: VALUE }, /^ok 700001$/],
  [{ type: "read_ok", in_reply_to: 2, value: null }, /^ok $/],
  [{ type: "error", in_reply_to: 2, code: 20 }, /^ok $/],
  [{ type: "error", in_reply_to: 2, code: 11 }, /^fail/],
  [{ type: "error", in_reply_to: 1, code: 1000 }, /^fail/],
  [{ type: "error", in_reply_to: 1 }, /integer "code"/],
  [{ type: "read_ok", in_reply_to: 1, value: 1 }, /a write needs write_ok or error/],
  [{ type: "read_ok", in_reply_to: 2 }, /needs a "value"/],
  [{ type: "write_ok", in_reply_to: 3 }, /"in_reply_to" must be/],
] as const) {
  test(`MaelstromLines parses the response ${JSON.stringify(body)}`, () => assert.match(nodes().answer(body), meaning));
}

for (const [line, reason] of [
  ["became leader", /has the line `became leader`. Print your log to stderr/],
  ["", /an empty line/],
  [`{"src":"${"n".repeat(99)}"}{"src":"n1"}`, /unexpected '\{' at column 110, in `\.{3}n+"\}\{"src":"n1"\}`.*a lock$/],
  ['{"src":"n0",', /unexpected end at column 13/],
  ["[1]", /one JSON object per line/],
  ['{"src":null,"dest":"n1","body":{}}', /"src" must be a string/],
  ['{"src":"n0","dst":"n1","body":{}}', /"dest" must be a string/],
  ['{"src":"n0","dest":"n1"}', /"body" must be an object/],
  ['{"src":"n0","dest":"lin-kv","body":{}}', /don't provide Maelstrom's services/],
  ['{"src":"n0","dest":"c0","body":{"type":"init_ok"}}', /the response to init must be init_ok/],
  ['{"src":"n0","dest":"c2","body":{"type":"write_ok","in_reply_to":1}}', /a request from c2/],
] as const) {
  test(`MaelstromLines rejects the invalid line '${line}'`, () => {
    assert.match(summaryOf(nodes().lines.parse(line, "n0")?.parsed), reason);
  });
}

test("a write may take effect after an indefinite error, but not after a definite one", () => {
  const read = { type: "read_ok", in_reply_to: 2, value: VALUE };
  const error = (code: number) => ({ type: "error", in_reply_to: 1, code });
  const last = (...bodies: readonly JsonObject[]) => bodies.map(nodes().answer).at(-1) ?? "";
  assert.equal(last(error(13), read), "ok 700001");
  assert.match(last(error(11), read), /definite error 11/);
  assert.match(last(read, error(14)), /definite error 14/);
  assert.equal(last(error(0), { type: "write_ok", in_reply_to: 1 }), "undefined");
});

test("a proxied request is relayed with its source and numbers intact, and its value is visible to steps", () => {
  const line = `{"src":"c1","dest":"n1","body":{"type":"write","value":${VALUE},"at":12345678901234567891}}`;
  const { parsed, relay } = nodes().lines.parse(line, "n0") ?? {};
  assert.equal(relay?.line, `{"id":3,${line.slice(1)}`);
  assert.ok(parsed?.kind === "peer");
  assert.deepEqual([parsed.message.src, parsed.message["value"]], ["n0", String(VALUE)]);
});

test("the value of a write is found in a log entry that is encoded as a byte array", () => {
  const op = [...Buffer.from(`write ${VALUE}`)];
  const parsed = nodes().print("n0", "n1", { type: "append_entries", term: 1, entries: [{ op }] })?.parsed;
  assert.deepEqual(parsed?.kind === "peer" && parsed.message["entries"], [{ op: `write ${VALUE}` }]);
});

test("a node's inferred leader is the sender of the last current append, until the node's term increases", () => {
  const { pass } = nodes();
  const named = () => pass("n2", "n0", { type: "read", key: 5 });
  assert.equal(pass("n1", "n2", { type: "request_vote", term: 2 }), "FFFF");
  assert.equal(pass("n1", "n2", { type: "append_entries", term: 2 }), "n1");
  assert.equal(named(), "n1");
  assert.equal(pass("n0", "n2", { type: "append_entries", term: 1 }), "n0");
  assert.equal(named(), "n1");
  pass("n2", "n0", { type: "pre_vote", term: 3 });
  assert.equal(named(), "FFFF");
  pass("n1", "n2", { type: "append_entries", term: 2 });
  assert.equal(named(), "n1");
  pass("n2", "n0", { type: "request_vote_res", term: 3, vote_granted: false });
  pass("n1", "n2", { type: "append_entries", term: 2 });
  assert.equal(named(), "FFFF");
});

test("unrecognized message types produce a warning until an AppendEntries request is recognized", () => {
  const { lines, pass } = nodes();
  pass("n0", "n1", { type: "request_vote", term: 1 });
  assert.equal(lines.caveat(), undefined);
  pass("n0", "n1", { type: "m2", data: "AAEC" });
  assert.match(lines.caveat() ?? "", /could not read the messages of type .*m2/);
  pass("n0", "n1", { type: "heartbeat", term: 1 });
  assert.equal(lines.caveat(), undefined);
});

for (const [body, meaning] of [
  [{ type: "AppendEntries", term: 2, in_reply_to: null }, "append 2"],
  [{ type: "append_entries", term: 2, entries: null, success: false, in_reply_to: 0 }, "append 2"],
  [{ type: "append_entries", term: 2, success: true }, "reply 2"],
  [{ type: "append_entries_ok", term: 2 }, "reply 2"],
  [{ type: "sync", currentTerm: 2, prevLogIndex: 0 }, "append 2"],
  [{ type: "raft", msg: { AppendEntries: { term: 2, entries: [{ term: 1 }] } } }, "append 2"],
  [{ type: "raft", msg: { kind: "vote", last_log: { term: 1 }, term: 2 } }, "vote 2"],
  [{ type: "new_boss", leader_id: "n0", term: 2 }, "append 2"],
  [{ type: "request_vote", term: 3, pre_vote: true }, "vote undefined"],
  [{ type: "forward", request: { type: "write" } }, "client undefined"],
  [{ n: 1 }, "unknown undefined"],
] as const) {
  test(`the peer message ${JSON.stringify(body)} is classified as ${meaning}`, () => {
    const { kind, term } = classifyMessage(body, "n0");
    assert.equal(`${kind} ${term}`, meaning);
  });
}

test("a value survives formatting as a float with six significant digits", () => {
  const value = MAELSTROM_PROTOCOL.requestTexts(new Prng("1")).value();
  assert.equal(Number(value).toPrecision(6), value);
});

for (const encoding of ["base64", "base64url", "hex"] as const) {
  test(`the value of a write is found in a command that is encoded as ${encoding}`, () => {
    const encode = (text: string) => Buffer.from(text).toString(encoding);
    const seen = (command: string) => {
      const parsed = nodes().print("n0", "n1", { type: "append_entries", term: 1, command })?.parsed;
      return parsed?.kind === "peer" && parsed.message["command"];
    };
    for (const text of [`${VALUE}`, `{"value":${VALUE}}\n`, `???>>> ${VALUE}`, `w ${VALUE}`]) {
      assert.equal(seen(encode(text)), text);
      assert.equal(seen(encode(`["${encode(text)}"]`)), `["${text}"]`);
    }
    for (const text of ["no value here", `\u0001${VALUE}`]) assert.equal(seen(encode(text)), encode(text));
  });
}
