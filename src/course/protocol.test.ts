import assert from "node:assert/strict";
import { test } from "node:test";
import { clientIds, isClientId, isReplicaId, parseDatagram, replicaIds } from "./protocol.ts";

const MID = "0123456789ABCDEF";

test("course IDs are four hex digits: replicas start at 0000, and clients at the replica count + 16", () => {
  assert.deepEqual(replicaIds(5), ["0000", "0001", "0002", "0003", "0004"]);
  assert.deepEqual(clientIds(5), ["0015", "0016", "0017", "0018", "0019", "001A", "001B", "001C"]);
  assert.deepEqual(replicaIds(21).at(-1), "0014");
  assert.ok(isReplicaId("0004", 5) && !isReplicaId("0005", 5) && !isReplicaId("FFFF", 5));
  assert.ok(isClientId("0015", 5) && isClientId("001C", 5) && !isClientId("001D", 5) && !isClientId("0014", 5));
});

test("parseDatagram classifies valid messages by destination and type", () => {
  assert.equal(kindOf({ dst: "FFFF", type: "hello" }), "hello");
  assert.equal(kindOf({ dst: "0001", type: "append", anything: [1, { deep: true }] }), "peer");
  assert.equal(kindOf({ dst: "FFFF", type: "append" }), "peer");
  assert.equal(kindOf({ dst: "0015", type: "ok", MID }), "answer");
  assert.equal(kindOf({ dst: "0015", type: "ok", MID, value: "v" }), "answer");
  assert.equal(kindOf({ dst: "0015", type: "redirect", MID }), "answer");
});

test("parseDatagram accepts numeric types, non-string values and lower-case leaders, like the original", () => {
  assert.equal(kindOf({ type: 7 }), "peer");
  assert.equal(kindOf({ dst: "0015", type: "ok", MID, value: null }), "answer");
  const parsed = parseDatagram(message({ dst: "0015", type: "fail", leader: "ffff", MID }), WORLD);
  assert.ok(parsed.kind === "answer");
  assert.equal(parsed.message.leader, "FFFF");
});

test("parseDatagram accepts a wrong src with a warning", () => {
  for (const fields of [{}, { dst: "0015", type: "ok", MID }]) {
    const parsed = parseDatagram(message({ src: "0001", ...fields }), WORLD);
    assert.ok(parsed.kind === "peer" || parsed.kind === "answer");
    assert.match(parsed.warning ?? "", /"src" 0001/);
  }
});

test("parseDatagram accepts Python's NaN and Infinity, and leaves them unchanged inside strings", () => {
  const text = message({ key: '"NaN" \\', value: "Infinity" }).replace("{", '{"a": [NaN, -Infinity], "b": Infinity, ');
  const parsed = parseDatagram(text, WORLD);
  assert.ok(parsed.kind === "peer", JSON.stringify(parsed));
  assert.deepEqual(parsed.message["a"], [null, null]);
  assert.equal(parsed.message["key"], '"NaN" \\');
  assert.equal(parsed.message["value"], "Infinity");
  for (const bad of ["-NaN", "Infinity7", "nan", "+Infinity"]) {
    assert.equal(parseDatagram(`{"a": ${bad}}`, WORLD).kind, "incorrect", bad);
  }
});

for (const [name, text, reason] of [
  ["invalid JSON", "hello", /not JSON: hello/],
  ["a JSON array", "[]", /not a JSON object/],
  ["null", "null", /not a JSON object/],
  ["a missing src", JSON.stringify({ dst: "FFFF", leader: "FFFF", type: "hello" }), /"src" is missing/],
  ["a short dst", message({ dst: "1" }), /"dst" is "1"; it must be a string of 4 hex digits/],
  ["a numeric leader", message({ leader: 0 }), /"leader" is 0/],
  ["a missing type", message({ type: undefined }), /"type" is missing/],
  ["two objects in one datagram", message({ key: "}" }) + message({}), /^two JSON objects in one datagram/],
  ["text after the object", `${message({})} \0`, /^text after the JSON object/],
  ["a lower-case dst", message({ dst: "001a" }), /"dst" is "001a"; ids are written in upper case/],
  ["an unknown dst", message({ dst: "0009" }), /"dst" is "0009", which is neither a replica nor a client/],
  ["a client response of unknown type", message({ dst: "0015", type: "done", MID }), /only ok, fail and redirect/],
  ["a response without MID", message({ dst: "0015", type: "ok" }), /"MID" is missing/],
] as const) {
  test(`parseDatagram rejects ${name}`, () => {
    const parsed = parseDatagram(text, WORLD);
    assert.ok(parsed.kind === "incorrect", JSON.stringify(parsed));
    assert.match(parsed.reason, reason);
  });
}

const WORLD = { from: "0000", replicas: 5 };

function message(fields: object): string {
  return JSON.stringify({ src: "0000", dst: "0001", leader: "FFFF", type: "append", ...fields });
}

function kindOf(fields: object): string {
  return parseDatagram(message(fields), WORLD).kind;
}
