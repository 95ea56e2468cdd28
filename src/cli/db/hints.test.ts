import assert from "node:assert/strict";
import { test } from "node:test";
import { RpcError } from "../../client/index.ts";
import { type Obstacle, UnreachableError } from "../../client/internal/index.ts";
import { hintLine, unreachableHint } from "./hints.ts";

const hintOf = (...obstacles: readonly Obstacle[]): string =>
  unreachableHint(new UnreachableError(obstacles.map((obstacle) => ({ endpoint: "h:1", reason: "", obstacle })))) ??
  "none";

test("the hint for an unreachable member depends on the cause of the connection failure", () => {
  assert.match(hintOf("refused-locally"), /`npm start`/);
  assert.match(hintOf("refused"), /--listen-client-urls/);
  assert.match(hintOf("unknown-host"), /host name/);
  assert.match(hintOf("silent"), /--dial-timeout/);
  assert.match(hintOf("silent", "not-http2"), /peer port/);
  assert.equal(hintOf("other"), "none");
});

test("the hint for an empty key names the flag that del accepts too", () => {
  const error = new RpcError("invalid-argument", "etcdserver: key is not provided");
  assert.match(hintLine(error, { isTTY: true }), /"" with --from-key/);
});

test("etcd's errors get a hint on a terminal only", () => {
  const error = new RpcError("invalid-argument", "etcdserver: user name is empty");
  assert.match(hintLine(error, { isTTY: true }), /^Hint: authentication is on: sign in with --user NAME.*\n$/);
  assert.equal(hintLine(error, {}), "");
  assert.equal(hintLine(new RpcError("invalid-argument", "etcdserver: key not found"), { isTTY: true }), "");
});
