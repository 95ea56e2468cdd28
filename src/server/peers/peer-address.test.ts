import assert from "node:assert/strict";
import { test } from "node:test";
import { areSameAddresses } from "./peer-address.ts";

const NAMES: Readonly<Record<string, readonly string[]>> = { "db-1": ["10.0.0.1", "fd00::1"], "db-2": ["10.0.0.2"] };
const resolve = (host: string) => Promise.resolve(NAMES[host] ?? (/^[\d.:a-f]+$/.test(host) ? [host] : []));
const same = (some: string, others: string) => areSameAddresses(some.split(" "), others.split(" "), { resolve });

test("peer URLs are compared by resolved address", async () => {
  assert.ok(await same("http://[0:0:0:0:0:0:0:1]:2380", "http://[::1]:2380"));
  assert.ok(await same("http://DB-1:2380", "http://db-1:2380"));
  assert.ok(await same("http://db-1:2380", "http://10.0.0.1:2380"));
  assert.ok(await same("http://db-1:2380", "http://[fd00::1]:2380"));
  assert.ok(await same("http://db-1:2380 http://db-2:2380", "http://10.0.0.2:2380 http://10.0.0.1:2380"));
  assert.ok(!(await same("http://db-1:2380", "http://10.0.0.1:2381")));
  assert.ok(!(await same("http://db-1:2380", "http://10.0.0.2:2380")));
  assert.ok(!(await same("http://db-1:2380", "http://10.0.0.1:2380 http://10.0.0.2:2380")));
  assert.ok(!(await same("http://unknown:2380", "http://not-known:2380")));
});

test("Unix socket peer URLs are compared as strings", async () => {
  assert.ok(await same("unix://a.sock", "unix://a.sock"));
  assert.ok(!(await same("unix://a.sock", "unix://b.sock")));
  assert.ok(!(await same("unix://127.0.0.1:2100300003", "unix://127.0.0.1:2100300004")));
  assert.ok(await same("unix://a:2100300003 http://db-1:2380", "unix://a:2100300003 http://10.0.0.1:2380"));
});

test("peer URLs that the URL class rejects are compared as strings", async () => {
  assert.ok(await same("http://db.1:2380", "http://db.1:2380"));
  assert.ok(!(await same("http://db.1:2380", "http://db.2:2380")));
});

test("http:// and https:// peer URLs are never equal", async () => {
  assert.equal(
    await areSameAddresses(["http://a:1"], ["https://a:1"], { resolve: () => Promise.resolve(["10.0.0.1"]) }),
    false,
  );
});
