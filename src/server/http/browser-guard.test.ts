import assert from "node:assert/strict";
import { test } from "node:test";
import { type BrowserRules, checkBrowserRequest } from "./browser-guard.ts";

const listed: BrowserRules = { cors: [], hosts: ["db.example"], ownHosts: ["self.example"], ui: "read" };
const byDefault: BrowserRules = { cors: ["http://ui.example"], hosts: [], ownHosts: ["self.example"], ui: "off" };

function status(rules: BrowserRules, host: string | undefined, origin?: string, userAgent?: string): number {
  const verdict = checkBrowserRequest(rules, { host, origin, userAgent });
  return verdict.allowed ? 200 : verdict.status;
}

test("--host-whitelist allows listed hosts, IP addresses, localhost and the member's own names", () => {
  for (const host of [
    undefined,
    "127.0.0.1:2379",
    "[::1]:2379",
    "10.0.0.1",
    "LocalHost:1",
    "db.example",
    "DB.example:9",
    "self.example",
  ])
    assert.equal(status(listed, host), 200, host);
  for (const host of ["evil.example", "localhost.evil.example:2379", "127.0.0.1.evil.example"])
    assert.equal(status(listed, host), 421, host);
  assert.equal(status({ ...listed, hosts: ["*"] }, "evil.example"), 200);
});

test("without --host-whitelist, only browsers are limited to the member's host names (DNS rebinding)", () => {
  assert.equal(status(byDefault, "etcd.monitoring.svc:2379"), 200);
  assert.equal(status(byDefault, "etcd.monitoring.svc:2379", undefined, "Prometheus/3.1"), 200);
  assert.equal(status(byDefault, "self.example:2379", "http://ui.example"), 200);
  assert.equal(status(byDefault, "rebound.example:2379", "http://ui.example"), 421);
  const browser = "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0";
  assert.equal(status(byDefault, "rebound.example:2379", undefined, browser), 421, "a GET of a page has no Origin");
  assert.equal(status(byDefault, "localhost:2379", undefined, browser), 200);
});

test("cross-origin requests require --cors, and requests without an Origin are allowed", () => {
  assert.equal(status(listed, "localhost"), 200);
  assert.equal(
    status(listed, "localhost", "http://localhost:2379"),
    403,
    "another port on the same host is a different origin",
  );
  assert.equal(status(listed, "localhost", "null"), 403);
  const open = checkBrowserRequest(byDefault, { host: "localhost", origin: "http://ui.example", userAgent: undefined });
  assert.equal(open.allowed && open.headers["access-control-allow-origin"], "http://ui.example");
  assert.equal(status(byDefault, "localhost", "http://ui.example.evil"), 403);
  assert.equal(status({ ...byDefault, cors: ["*"] }, "localhost", "http://any"), 200);
});

test("the web UI may read, may write only with --ui=write, and must have the same origin", () => {
  const call = (ui: BrowserRules["ui"], gatewayPath: string, origin = "http://127.0.0.1:2379"): number => {
    const verdict = checkBrowserRequest(
      { ...listed, ui },
      { host: "127.0.0.1:2379", origin, userAgent: "Mozilla/5.0", gatewayPath },
    );
    return verdict.allowed ? 200 : verdict.status;
  };
  assert.deepEqual(
    [call("read", "/v3/kv/range"), call("read", "/v3/kv/put"), call("read", "/v3/kv/txn")],
    [200, 403, 403],
  );
  assert.deepEqual([call("write", "/v3/kv/put"), call("off", "/v3/kv/range")], [200, 403]);
  assert.equal(call("write", "/v3/kv/range", "http://127.0.0.1:3000"), 403);
  const rebound = { host: "evil.example:2379", origin: "http://evil.example:2379", userAgent: "Mozilla/5.0" };
  assert.equal(
    checkBrowserRequest({ ...listed, ui: "write" }, rebound).allowed,
    false,
    "an unknown host name is rejected even if the origin matches",
  );
});
