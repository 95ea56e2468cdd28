import assert from "node:assert/strict";
import { test } from "node:test";
import { create, type DescMethod } from "@bufbuild/protobuf";
import { RpcError } from "../../../protocol/etcd/index.ts";
import { Auth, KV, Maintenance } from "../../../protocol/etcd/proto/index.ts";
import { systemClock } from "../../adapters/index.ts";
import { LateError } from "../late-error.ts";
import { boundMethod, type Call } from "../service.ts";
import { AdminLog } from "./admin-log.ts";
import { authError } from "./authorization.ts";

const CALL: Call = { requestBytes: 0, metadata: () => undefined, onCancel: () => undefined };
const WRONG_PASSWORD = new RpcError("invalid-argument", "etcdserver: authentication failed");

/** An AdminLog with a clock that the test sets. */
class RecordedLog {
  readonly lines: Record<string, unknown>[] = [];
  readonly auth = { isEnabled: false };
  nowMs = 0;
  readonly log = new AdminLog(this, { ...systemClock, now: () => this.nowMs }, (fields) => {
    this.lines.push({ ...fields });
  });

  /** Makes a unary call whose handler fails with `error`. */
  async fail(descriptor: DescMethod, request: object, error: RpcError): Promise<void> {
    const handle = () => Promise.reject(error);
    const method = this.log.wrap(boundMethod(descriptor, { handle, isRepeatable: false }));
    assert.ok(method.kind === "unary");
    await assert.rejects(async () => method.handle(create(method.input, { ...request }), CALL), error);
  }

  count(outcome: string): number {
    return this.lines.filter((line) => line["outcome"] === outcome).length;
  }
}

test("failed logins, denials and rejections in an outage each have their own rate limit", async () => {
  const recorded = new RecordedLog();
  for (let number = 0; number < 30; number++) {
    const request = { name: `user${number}` };
    await recorded.fail(Auth.method.authenticate, request, WRONG_PASSWORD);
    await recorded.fail(Auth.method.userAdd, request, authError("permission-denied"));
    await recorded.fail(Auth.method.userAdd, request, new RpcError("unavailable", "etcdserver: no leader"));
    await recorded.fail(Auth.method.userAdd, request, authError("user-exists"));
  }
  const outcomes = ["invalid-argument", "permission-denied", "unavailable", "failed-precondition"];
  const counts = outcomes.map((outcome) => recorded.count(outcome));
  assert.deepEqual(counts, [10, 10, 10, 30]);
  recorded.nowMs = 61_000;
  await recorded.fail(Auth.method.authenticate, { name: "ann" }, WRONG_PASSWORD);
  assert.equal(recorded.lines.at(-1)?.["suppressed"], 20);
});

test("an anonymous client cannot flood the log with calls that fail before authorization", async () => {
  const recorded = new RecordedLog();
  recorded.auth.isEnabled = true;
  const learner = new RpcError("failed-precondition", "etcdserver: rpc not supported for learner");
  for (const _ of [1, 2, 3]) await recorded.fail(Auth.method.authDisable, {}, learner);
  assert.equal(recorded.lines.length, 1);
});

test("a periodic compaction of an idle cluster does not flood the log", async () => {
  const recorded = new RecordedLog();
  const compacted = new RpcError("out-of-range", "etcdserver: mvcc: required revision has been compacted");
  for (const _ of [1, 2, 3]) await recorded.fail(KV.method.compact, { revision: 5n }, compacted);
  assert.equal(recorded.lines.length, 1);
});

test("a change whose outcome is unknown is not logged as a failure", async () => {
  const recorded = new RecordedLog();
  const timeout = new LateError("unavailable", "etcdserver: request timed out", { write: "indeterminate" });
  await recorded.fail(Auth.method.authDisable, {}, timeout);
  assert.equal(recorded.lines[0]?.["outcome"], "indeterminate");
});

test("a health check's denied request for the alarms is not logged", async () => {
  const recorded = new RecordedLog();
  await recorded.fail(Maintenance.method.alarm, {}, authError("not-signed-in"));
  assert.deepEqual(recorded.lines, []);
});

test("a backup that its client abandons is not logged as a success", async () => {
  const { log, lines } = new RecordedLog();
  const method = log.wrap(boundMethod(Maintenance.method.snapshot, { handle: async () => {}, isRepeatable: false }));
  assert.ok(method.kind === "server_stream");
  const responses = { writable: true, send() {}, sendSeries() {}, async drain() {} };
  await assert.rejects(method.handle(create(method.input), responses, { ...CALL, onCancel: (listener) => listener() }));
  assert.equal(lines[0]?.["outcome"], "cancelled");
});
