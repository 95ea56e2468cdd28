// Tests the server's responses to valid and invalid frames against RFC 9113, section by section.
import assert from "node:assert/strict";
import test from "node:test";
import {
  ACK,
  block,
  END_HEADERS,
  END_STREAM,
  FrameClient,
  frame,
  GET,
  PADDED,
  PREFACE,
  PRIORITY,
  REQUEST,
  settings,
  uint32,
} from "../../../test/support/http2-frames.ts";

const ANSWER = ["HEADERS 1", "DATA 1 END_STREAM"];
const whole = END_HEADERS | END_STREAM;
const get = (stream: number): Buffer => frame("HEADERS", stream, REQUEST, whole);
/** A request whose body follows. */
const post = (stream: number): Buffer => frame("HEADERS", stream, REQUEST, END_HEADERS);

/** Sends each case's frames on a new connection, and checks the server's response frames. */
function expect(cases: Readonly<Record<string, readonly [sent: readonly Uint8Array[], answers: readonly string[]]>>) {
  for (const [name, [sent, answers]] of Object.entries(cases))
    assert.deepEqual(new FrameClient().send(...sent), answers, name);
}

const connectionError = (code: string): readonly string[] => [`GOAWAY ${code}`];

test("§3.4 a connection begins with the preface and settings", () => {
  const greeted = (...greeting: readonly Uint8Array[]): string | undefined =>
    new FrameClient({}, []).send(...greeting).at(-1);
  assert.equal(greeted(PREFACE, settings()), "SETTINGS ACK");
  assert.equal(greeted(Buffer.from("GET / HTTP/1.1\r\n\r\n")), "GOAWAY PROTOCOL_ERROR");
  assert.equal(greeted(PREFACE, frame("PING", 0, new Uint8Array(8))), "GOAWAY PROTOCOL_ERROR");
  assert.equal(
    greeted(PREFACE, settings(), PREFACE),
    "GOAWAY FRAME_SIZE_ERROR",
    "a second preface is not a valid frame",
  );
});

test("§4.1 unknown types, undefined flags and the reserved bit are ignored", () => {
  expect({
    "unknown type": [[frame(0x16, 0, [1, 2, 3]), frame(0x16, 7, []), get(1)], ANSWER],
    "undefined flags": [[frame("PING", 0, new Uint8Array(8), 0x16)], ["PING ACK"]],
    "reserved bit": [[frame("PING", 0x8000_0000, new Uint8Array(8))], ["PING ACK"]],
  });
});

test("§4.2 frames of up to 16,384 bytes are accepted, and larger frames are rejected", () => {
  expect({
    longest: [[post(1), frame("DATA", 1, new Uint8Array(16_384), END_STREAM)], ANSWER],
    "longer data": [[post(1), frame("DATA", 1, new Uint8Array(16_385))], connectionError("FRAME_SIZE_ERROR")],
    "longer headers": [[frame("HEADERS", 1, new Uint8Array(16_385))], connectionError("FRAME_SIZE_ERROR")],
  });
});

test("§4.3, §6.10 a header block is contiguous", () => {
  const [first, ...rest] = [REQUEST.subarray(0, 1), REQUEST.subarray(1, 2), REQUEST.subarray(2)];
  const begun = frame("HEADERS", 1, first, END_STREAM);
  const [second = first, third = first] = rest;
  const broken = connectionError("PROTOCOL_ERROR");
  expect({
    "three frames": [[begun, frame("CONTINUATION", 1, second), frame("CONTINUATION", 1, third, END_HEADERS)], ANSWER],
    "empty continuations": [
      [begun, frame("CONTINUATION", 1), frame("CONTINUATION", 1, REQUEST.subarray(1), 4)],
      ANSWER,
    ],
    "another stream's headers between": [[begun, get(3)], broken],
    "another stream's continuation": [[begun, frame("CONTINUATION", 3, second)], broken],
    "a priority between": [[begun, frame("PRIORITY", 1, [0, 0, 0, 0, 1])], broken],
    "an unknown frame between": [[begun, frame(0x16, 0, [])], broken],
    "a continuation without headers": [[frame("CONTINUATION", 1, REQUEST, END_HEADERS)], broken],
    "a continuation after the end": [[post(1), frame("CONTINUATION", 1, REQUEST, END_HEADERS)], broken],
    "a continuation of data": [[post(1), frame("DATA", 1, [1]), frame("CONTINUATION", 1, [], END_HEADERS)], broken],
    "a continuation on stream 0": [[begun, frame("CONTINUATION", 0, second)], broken],
    undecodable: [[frame("HEADERS", 1, [0xff, 0xff], whole)], connectionError("COMPRESSION_ERROR")],
  });
});

test("§5.1 idle streams accept only HEADERS and PRIORITY frames", () => {
  const broken = connectionError("PROTOCOL_ERROR");
  expect({
    priority: [[frame("PRIORITY", 5, [0, 0, 0, 0, 1]), get(1)], ANSWER],
    data: [[frame("DATA", 1, [1], END_STREAM)], broken],
    reset: [[frame("RST_STREAM", 1, uint32(8))], broken],
    "window update": [[frame("WINDOW_UPDATE", 1, uint32(100))], broken],
  });
});

test("§5.1 DATA and HEADERS frames are rejected after the client has ended the stream", () => {
  const openForAnswer = { opened: () => ({ data() {}, ended() {}, cancelled() {}, drained() {} }) };
  const halfClosed = (late: Uint8Array): readonly string[] => new FrameClient(openForAnswer).send(get(1), late);
  assert.deepEqual(halfClosed(frame("DATA", 1, [1])), ["RST_STREAM 1 STREAM_CLOSED"]);
  assert.deepEqual(halfClosed(get(1)), ["RST_STREAM 1 STREAM_CLOSED"]);
  assert.deepEqual(halfClosed(frame("WINDOW_UPDATE", 1, uint32(9))), []);
  assert.deepEqual(halfClosed(frame("PRIORITY", 1, [0, 0, 0, 0, 1])), []);
  assert.deepEqual(halfClosed(frame("RST_STREAM", 1, uint32(8))), []);

  const closings: Readonly<Record<string, readonly Uint8Array[]>> = {
    answered: [get(1)],
    "reset by the client": [post(1), frame("RST_STREAM", 1, uint32(8))],
  };
  for (const [how, closing] of Object.entries(closings)) {
    const closed = (late: Uint8Array): readonly string[] => {
      const client = new FrameClient();
      client.send(...closing);
      return client.send(late);
    };
    assert.deepEqual(closed(frame("DATA", 1, [1])), ["RST_STREAM 1 STREAM_CLOSED"], how);
    assert.deepEqual(closed(get(1)), connectionError("PROTOCOL_ERROR"), how);
    for (const harmless of ["WINDOW_UPDATE", "RST_STREAM"] as const)
      assert.deepEqual(closed(frame(harmless, 1, uint32(1))), [], how);
    assert.deepEqual(closed(frame("PRIORITY", 1, [0, 0, 0, 0, 1])), [], how);
  }
});

test("§5.1 frames that were in flight when the server ended a stream are ignored", () => {
  const answersEarly = new FrameClient({
    opened: (stream) => {
      stream.sendTrailers(block(":status: 404"));
      return { data() {}, ended() {}, cancelled() {}, drained() {} };
    },
  });
  assert.deepEqual(answersEarly.send(post(1)), ["HEADERS 1 END_STREAM", "RST_STREAM 1 NO_ERROR"]);
  const late = [frame("DATA", 1, [1]), frame("HEADERS", 1, block("x-checksum: 1"), whole)];
  assert.deepEqual(answersEarly.send(...late), []);
  const refuses = new FrameClient({ streamsMax: 0 });
  assert.deepEqual(refuses.send(post(1)), ["RST_STREAM 1 REFUSED_STREAM"]);
  assert.deepEqual(refuses.send(...late), []);
});

test("§5.1.1 client stream IDs must be odd and increasing", () => {
  const broken = connectionError("PROTOCOL_ERROR");
  expect({ even: [[get(2)], broken], "stream 0": [[get(0)], broken] });
  assert.deepEqual(new FrameClient().send(get(5), get(3)).at(-1), "GOAWAY PROTOCOL_ERROR");
});

test("§5.1.2 a stream above the concurrency limit is refused, and can be retried later", () => {
  const client = new FrameClient({ streamsMax: 2 });
  assert.deepEqual(client.send(post(1), post(3), post(5)), ["RST_STREAM 5 REFUSED_STREAM"]);
  client.send(frame("DATA", 1, [], END_STREAM));
  assert.deepEqual(client.send(get(7)), ["HEADERS 7", "DATA 7 END_STREAM"]);
});

test("§6.1, §6.2 padding and priorities are skipped", () => {
  const padded = [3, ...REQUEST, 0, 0, 0];
  const broken = connectionError("PROTOCOL_ERROR");
  expect({
    "padded headers": [[frame("HEADERS", 1, padded, whole | PADDED)], ANSWER],
    "headers with a priority": [[frame("HEADERS", 1, [0, 0, 0, 3, 255, ...REQUEST], whole | PRIORITY)], ANSWER],
    "padded data": [[post(1), frame("DATA", 1, [2, 7, 0, 0], END_STREAM | PADDED)], ANSWER],
    "longer padding than data": [[post(1), frame("DATA", 1, [4, 7, 0, 0], PADDED)], broken],
    "longer padding than headers": [[frame("HEADERS", 1, [9, ...REQUEST], whole | PADDED)], broken],
    "data on stream 0": [[frame("DATA", 0, [1])], broken],
  });
});

test("§6.3 PRIORITY frames are validated, although they have no effect", () => {
  expect({
    "on stream 0": [[frame("PRIORITY", 0, [0, 0, 0, 1, 1])], connectionError("PROTOCOL_ERROR")],
    "wrong length": [[frame("PRIORITY", 1, [0, 0, 0, 3])], connectionError("FRAME_SIZE_ERROR")],
    "self-dependency": [[frame("PRIORITY", 3, [0x80, 0, 0, 3, 1])], connectionError("PROTOCOL_ERROR")],
    "headers that depend on themselves": [
      [frame("HEADERS", 1, [0, 0, 0, 1, 255, ...REQUEST], whole | PRIORITY)],
      connectionError("PROTOCOL_ERROR"),
    ],
  });
});

test("§6.4 RST_STREAM frames are validated", () => {
  expect({
    "on stream 0": [[frame("RST_STREAM", 0, uint32(8))], connectionError("PROTOCOL_ERROR")],
    "wrong length": [[post(1), frame("RST_STREAM", 1, [0, 0, 8])], connectionError("FRAME_SIZE_ERROR")],
    "with an unknown code": [
      [post(1), frame("RST_STREAM", 1, uint32(0xff)), get(3)],
      ["HEADERS 3", "DATA 3 END_STREAM"],
    ],
  });
});

test("§6.5 SETTINGS frames are validated and acknowledged", () => {
  const outOfRange = (id: number, value: number, code: string) =>
    [[settings([id, value])], connectionError(code)] as const;
  expect({
    acknowledged: [[settings([3, 5], [0x99, 1])], ["SETTINGS ACK"]],
    "an acknowledgement": [[frame("SETTINGS", 0, [], ACK)], []],
    "an acknowledgement with a payload": [
      [frame("SETTINGS", 0, [0, 1, 0, 0, 0, 0], ACK)],
      connectionError("FRAME_SIZE_ERROR"),
    ],
    "on a stream": [[frame("SETTINGS", 1)], connectionError("PROTOCOL_ERROR")],
    "wrong length": [[frame("SETTINGS", 0, [0, 1, 0])], connectionError("FRAME_SIZE_ERROR")],
    "ENABLE_PUSH 2": outOfRange(2, 2, "PROTOCOL_ERROR"),
    "INITIAL_WINDOW_SIZE 2^31": outOfRange(4, 2 ** 31, "FLOW_CONTROL_ERROR"),
    "MAX_FRAME_SIZE 16,383": outOfRange(5, 16_383, "PROTOCOL_ERROR"),
    "MAX_FRAME_SIZE 2^24": outOfRange(5, 2 ** 24, "PROTOCOL_ERROR"),
  });
});

test("§6.5.2 reducing SETTINGS_HEADER_TABLE_SIZE causes a single table size update to 0", () => {
  const client = new FrameClient();
  const blockIn = (bytes: Buffer): number[] => [...bytes.subarray(9, 9 + bytes.readUIntBE(0, 3))];
  const plain = [...block(":status: 200")];
  assert.deepEqual(blockIn(client.sendRaw(get(1))), plain);
  client.send(settings([1, 8192]));
  assert.deepEqual(blockIn(client.sendRaw(get(3))), plain, "a larger table changes nothing");
  client.send(settings([1, 100]), settings([1, 4096]));
  assert.deepEqual(blockIn(client.sendRaw(get(5))), [0x20, ...plain]);
  client.send(settings([1, 0]));
  assert.deepEqual(blockIn(client.sendRaw(get(7))), plain, "it is still empty");
});

test("§6.6 to §6.8 PUSH_PROMISE is rejected, and PING and GOAWAY frames are validated", () => {
  const ping = new Uint8Array(8);
  expect({
    push: [
      [post(1), frame("PUSH_PROMISE", 1, [0, 0, 0, 2, ...REQUEST], END_HEADERS)],
      connectionError("PROTOCOL_ERROR"),
    ],
    ping: [[frame("PING", 0, ping)], ["PING ACK"]],
    "ping acknowledgement": [[frame("PING", 0, ping, ACK)], []],
    "ping on a stream": [[frame("PING", 1, ping)], connectionError("PROTOCOL_ERROR")],
    "ping with a wrong length": [[frame("PING", 0, [1, 2, 3])], connectionError("FRAME_SIZE_ERROR")],
    "GOAWAY with an unknown code": [[post(1), frame("GOAWAY", 0, [...uint32(0), ...uint32(0xff)])], []],
    "GOAWAY on a stream": [[frame("GOAWAY", 1, new Uint8Array(8))], connectionError("PROTOCOL_ERROR")],
  });
});

test("§6.9 WINDOW_UPDATE frames are validated, and flow control windows are respected", () => {
  const widest = uint32(2 ** 31 - 1);
  const flowControl = connectionError("FLOW_CONTROL_ERROR");
  expect({
    "increment 0": [[frame("WINDOW_UPDATE", 0, uint32(0))], connectionError("PROTOCOL_ERROR")],
    "increment 0 on a stream": [[post(1), frame("WINDOW_UPDATE", 1, uint32(0))], ["RST_STREAM 1 PROTOCOL_ERROR"]],
    "wrong length": [[frame("WINDOW_UPDATE", 0, [0, 0, 1])], connectionError("FRAME_SIZE_ERROR")],
    "window overflow": [[frame("WINDOW_UPDATE", 0, widest), frame("WINDOW_UPDATE", 0, widest)], flowControl],
    "overflow on a stream": [[post(1), frame("WINDOW_UPDATE", 1, widest)], ["RST_STREAM 1 FLOW_CONTROL_ERROR"]],
  });
  const client = new FrameClient();
  assert.deepEqual(client.send(settings([4, 1]), get(1)), ["SETTINGS ACK", "HEADERS 1", "DATA 1"]);
  assert.deepEqual(
    client.send(settings([4, 0]), settings([4, 1])),
    ["SETTINGS ACK", "SETTINGS ACK"],
    "below 0, then 0",
  );
  assert.deepEqual(client.send(frame("WINDOW_UPDATE", 1, uint32(1))), ["DATA 1 END_STREAM"]);
});

test("§8.1 a request may end with trailers", () => {
  const data = frame("DATA", 1, [1]);
  const trailers = (...fields: readonly string[]): Buffer => frame("HEADERS", 1, block(...fields), whole);
  const malformed = ["RST_STREAM 1 PROTOCOL_ERROR"];
  expect({
    trailers: [[post(1), data, trailers("x-checksum: 1")], ANSWER],
    "headers that do not end the stream": [[post(1), data, frame("HEADERS", 1, block("x: 1"), END_HEADERS)], malformed],
    "trailers with a path": [[post(1), data, trailers(":path: /")], malformed],
  });
});

test("§8.2, §8.3 a malformed request resets its stream, and no other", () => {
  const [method, scheme, path] = GET;
  const malformed: Readonly<Record<string, readonly string[]>> = {
    "upper case": [...GET, "X-Name: 1"],
    "a colon within a name": [...GET, "x:y: 1"],
    "a space in a name": [...GET, "x y: 1"],
    "no name": [...GET, ": 1"],
    "a line feed in a value": [...GET, "x: a\nb"],
    "a carriage return in a value": [...GET, "x: a\rb"],
    "a zero byte in a value": [...GET, "x: a\0b"],
    "a value that begins with white space": [...GET, "x:  a"],
    "a value that ends with white space": [...GET, "x: a\t"],
    connection: [...GET, "connection: keep-alive"],
    "transfer-encoding": [...GET, "transfer-encoding: chunked"],
    upgrade: [...GET, "upgrade: websocket"],
    "te: gzip": [...GET, "te: trailers, gzip"],
    "an unknown pseudo-header field": [...GET, ":other: 1"],
    "a response pseudo-header": [...GET, ":status: 200"],
    "a pseudo-header after the regular fields": [method, scheme, "x: 1", path],
    "no method": [scheme, path],
    "no scheme": [method, path],
    "no path": [method, scheme],
    "an empty path": [method, scheme, ":path: "],
    "two methods": [...GET, method],
    "two schemes": [...GET, scheme],
    "two paths": [...GET, ":path: /other"],
    "two authorities": [...GET, ":authority: a", ":authority: b"],
    "an invalid length": [...GET, "content-length: -1"],
    "two lengths": [...GET, "content-length: 0", "content-length: 1"],
  };
  for (const [name, fields] of Object.entries(malformed)) {
    const client = new FrameClient();
    const request = frame("HEADERS", 1, block(...fields), END_HEADERS);
    assert.deepEqual(client.send(request, frame("DATA", 1, [1])), ["RST_STREAM 1 PROTOCOL_ERROR"], name);
    assert.deepEqual(client.send(get(3)), ["HEADERS 3", "DATA 3 END_STREAM"], name);
  }
  const allowed = [
    ...GET,
    ":authority: ",
    "te: trailers",
    "x-empty: ",
    "x-latin: \u00e9",
    "cookie: a=1",
    "cookie: b=2",
  ];
  assert.deepEqual(new FrameClient().send(frame("HEADERS", 1, block(...allowed), whole)), ANSWER);
});

test("§8.1.1 the body length must match content-length", () => {
  const request = frame("HEADERS", 1, block(...GET, "content-length: 3"), END_HEADERS);
  const malformed = ["RST_STREAM 1 PROTOCOL_ERROR"];
  expect({
    equal: [[request, frame("DATA", 1, [1]), frame("DATA", 1, [2, 3], END_STREAM)], ANSWER],
    shorter: [[request, frame("DATA", 1, [1]), frame("DATA", 1, [2], END_STREAM)], malformed],
    longer: [[request, frame("DATA", 1, [1, 2]), frame("DATA", 1, [3, 4], END_STREAM)], malformed],
    "no body": [[frame("HEADERS", 1, block(...GET, "content-length: 3"), whole)], malformed],
  });
});

test("§10.5.1 an oversized header list gets status 431, and the dynamic table stays in sync", () => {
  const client = new FrameClient({ headerListBytesMax: 1000 });
  // 32 bytes are counted for each field. "x: y" is added to the table, and comes back as field 62.
  const many = Uint8Array.from([...REQUEST, 0x40, 1, 0x78, 1, 0x79, ...Array.from({ length: 50 }, () => 0xbe)]);
  const refusal = client.sendRaw(frame("HEADERS", 1, many, whole));
  assert.deepEqual([refusal.includes("431"), refusal[4]], [true, whole]);
  assert.deepEqual(client.send(frame("HEADERS", 3, [...REQUEST, 0xbe], whole)), ["HEADERS 3", "DATA 3 END_STREAM"]);
});
