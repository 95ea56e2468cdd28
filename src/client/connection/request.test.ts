import assert from "node:assert/strict";
import { test } from "node:test";
import { IndeterminateError } from "../errors.ts";
import type { CallOutcome } from "../grpc/unary-call.ts";
import type { PickFirst } from "./pick-first.ts";
import { sendWithRetries } from "./request.ts";

test("if the retry backoff exceeds the deadline, a call fails with the last attempt's error", async (t) => {
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  let tries = 0;
  const call = (_headers: unknown, _message: unknown, { finished }: { finished: (outcome: CallOutcome) => void }) => {
    const details = ++tries <= 2 ? "the proxy answered 502" : "context deadline exceeded";
    nowMs += 495; // the second attempt leaves 10 ms, which is less than the backoff
    queueMicrotask(() => finished({ type: "status", code: 14, details }));
  };
  const link = { channel: { call }, endpoint: { authority: "127.0.0.1:1" }, isOnlyOne: true };
  const sent = sendWithRetries({ link } as unknown as PickFirst, {
    path: "/etcdserverpb.KV/Range",
    message: new Uint8Array(0),
    kind: "read",
    requireLeader: false,
    dialDeadlineMs: 1000,
    deadline: { timeMs: 1000 },
    closed: new AbortController().signal,
  });
  await assert.rejects(sent, { message: "the proxy answered 502" });
  assert.equal(tries, 2);
});

test("a write stays indeterminate even if its retry was definitely not applied", async (t) => {
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  const answers = ["etcdserver: request timed out", "etcdserver: no leader"];
  const call = (_headers: unknown, _message: unknown, { finished }: { finished: (outcome: CallOutcome) => void }) => {
    const details = answers.shift() ?? "no further try is expected";
    nowMs += 500;
    queueMicrotask(() => finished({ type: "status", code: 14, details }));
  };
  const link = { channel: { call }, endpoint: { authority: "127.0.0.1:1" }, isOnlyOne: true };
  const sent = sendWithRetries({ link, leave: () => undefined } as unknown as PickFirst, {
    path: "/etcdserverpb.Lease/LeaseRevoke",
    message: new Uint8Array(0),
    kind: "idempotent write",
    requireLeader: false,
    dialDeadlineMs: 1000,
    deadline: { timeMs: 1000 },
    closed: new AbortController().signal,
  });
  await assert.rejects(sent, IndeterminateError);
  assert.deepEqual(answers, []);
});
