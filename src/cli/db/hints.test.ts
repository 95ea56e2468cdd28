import assert from "node:assert/strict";
import { test } from "node:test";
import { hintLine, unreachableHint } from "./hints.ts";

const cureOf = (reason: string): string => unreachableHint(`no endpoint can be reached; h:1: ${reason}`) ?? "none";

test("the hint for an unreachable member depends on the reason", () => {
  assert.match(cureOf("connect ECONNREFUSED 127.0.0.1:1"), /`npm start`/);
  assert.match(cureOf("connect ECONNREFUSED ::1:1"), /`npm start`/);
  assert.match(cureOf("connect ECONNREFUSED 192.0.2.1:1"), /--listen-client-urls/);
  assert.match(cureOf("getaddrinfo ENOTFOUND h"), /host name/);
  assert.match(cureOf("no connection in time"), /--dial-timeout/);
  assert.equal(cureOf("the server speaks no TLS; use http://"), "none");
});

test("etcd's errors get a hint on a terminal only", () => {
  const error = "etcdserver: user name is empty";
  assert.match(hintLine(error, { isTTY: true }), /^Hint: authentication is on: sign in with --user NAME.*\n$/);
  assert.equal(hintLine(error, {}), "");
  assert.equal(hintLine("etcdserver: key not found", { isTTY: true }), "");
});
