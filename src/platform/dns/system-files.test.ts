import assert from "node:assert/strict";
import { test } from "node:test";
import { parseSearchRules, parseSources, searchNames } from "./system-files.ts";

test("short names are completed as resolv.conf(5) describes", () => {
  const names = (name: string, text: string, { hostname = "box", environment = {} } = {}): string =>
    searchNames(name, parseSearchRules(text, { hostname, environment })).join(" ");
  assert.equal(names("m", "search a.test b.test. # c.test"), "m.a.test m.b.test m");
  assert.equal(names("m.x", "search a.test"), "m.x m.x.a.test");
  assert.equal(names("m.x", "search a.test\r\noptions rotate ndots:5\r\n"), "m.x.a.test m.x");
  assert.equal(names("m.x.", "search a.test\noptions ndots:5"), "m.x");
  assert.equal(names("m", "search a.test\ndomain b.test\n; search c.test"), "m.b.test m");
  assert.equal(names("m", "", { hostname: "box.a.test" }), "m.a.test m");
  assert.equal(names("m", "search .", { hostname: "box.a.test" }), "m");
  const environment = { LOCALDOMAIN: "b.test", RES_OPTIONS: "ndots:0" };
  assert.equal(names("m", "search a.test\noptions ndots:5", { environment }), "m m.b.test");
});

test("the resolver uses the C library only if nsswitch.conf lists a source that requires it", () => {
  assert.deepEqual(parseSources(""), ["files", "dns"]);
  assert.deepEqual(parseSources("passwd: ldap\nhosts:dns [!UNAVAIL=return] files # nis"), ["dns", "files"]);
  assert.deepEqual(parseSources("hosts: files mdns4_minimal [NOTFOUND=return] dns"), ["files", "dns", "libc"]);
});
