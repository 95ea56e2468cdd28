// Refusals in the handshake, and their messages.
import assert from "node:assert/strict";
import { test } from "node:test";
import { ByteWriter } from "../../../base/index.ts";
import { answerHello, type Hello, readHelloAnswer, writeHelloAnswer } from "./hello.ts";

test("a member of another cluster is told what first members must have in common", () => {
  const hello: Hello = { clusterId: 0xan, from: "1", to: "2", lane: "urgent", versionMin: 1, versionMax: 1 };
  const own = { clusterId: 0xbn, memberId: "2", isStarting: () => false, refuses: () => undefined };
  const writer = new ByteWriter(64, "uint32");
  writeHelloAnswer(writer, answerHello(hello, own));
  const answer = readHelloAnswer(Buffer.concat(writer.take()));
  assert.ok(answer !== undefined && "refusal" in answer);
  assert.match(answer.refusal, /^this is a member of cluster b, not of a; .* after a restore the same backup$/);
  assert.deepEqual(answerHello({ ...hello, clusterId: own.clusterId }, own), { version: 1 });
});

test("a refused member learns the reason; one of version 1 hears the text only, and sends no more", () => {
  const refusal = { refusal: "member 1 was removed from the cluster", reason: "removed" } as const;
  const writer = new ByteWriter(64, "uint32");
  writeHelloAnswer(writer, refusal);
  const bytes = Buffer.concat(writer.take());
  assert.deepEqual(readHelloAnswer(bytes), refusal);
  assert.deepEqual(readHelloAnswer(bytes.subarray(0, -1)), { ...refusal, reason: "other" });
});
