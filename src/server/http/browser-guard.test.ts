import assert from "node:assert/strict";
import { test } from "node:test";
import { type BrowserRules, checkBrowserRequest } from "./browser-guard.ts";

const listed: BrowserRules = { cors: [], hosts: ["db.example"], ownHosts: ["self.example"], ui: "read" };
const byDefault: BrowserRules = { cors: ["http://ui.example"], hosts: [], ownHosts: ["self.example"], ui: "off" };

function status(rules: BrowserRules, host: string | undefined, origin?: string, userAgent?: string): number {
  const verdict = checkBrowserRequest(rules, { host, origin, userAgent });
  return verdict.allowed ? 200 : verdict.status;
}

test("with --host-whitelist: addresses, localhost and the own names always, others only if they are listed", () => {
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

test("without it programs use any name, and pages only those of this member (DNS rebinding)", () => {
  assert.equal(status(byDefault, "etcd.monitoring.svc:2379"), 200);
  assert.equal(status(byDefault, "etcd.monitoring.svc:2379", undefined, "Prometheus/3.1"), 200);
  assert.equal(status(byDefault, "self.example:2379", "http://ui.example"), 200);
  assert.equal(status(byDefault, "rebound.example:2379", "http://ui.example"), 421);
  const browser = "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0";
  assert.equal(status(byDefault, "rebound.example:2379", undefined, browser), 421, "a GET of a page has no Origin");
  assert.equal(status(byDefault, "localhost:2379", undefined, browser), 200);
});

test("origins: none but those of --cors; a client that is no browser has none", () => {
  assert.equal(status(listed, "localhost"), 200);
  assert.equal(
    status(listed, "localhost", "http://localhost:2379"),
    403,
    "a page on another port of this machine, too",
  );
  assert.equal(status(listed, "localhost", "null"), 403);
  const open = checkBrowserRequest(byDefault, { host: "localhost", origin: "http://ui.example", userAgent: undefined });
  assert.equal(open.allowed && open.headers["access-control-allow-origin"], "http://ui.example");
  assert.equal(status(byDefault, "localhost", "http://ui.example.evil"), 403);
  assert.equal(status({ ...byDefault, cors: ["*"] }, "localhost", "http://any"), 200);
});

test("the member's own page: it reads, and writes with --ui=write; a page of another port is foreign", () => {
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
    "a name that leads here is still unknown",
  );
});
