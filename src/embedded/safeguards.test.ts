import assert from "node:assert/strict";
import { mkdirSync, symlinkSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../../test/support/temporary-directory.ts";
import { type OpenOptions, prepareLaunch } from "./options.ts";
import { checkSafeguards } from "./safeguards.ts";

function check(options: unknown): void {
  checkSafeguards(options as OpenOptions, prepareLaunch(options as OpenOptions));
}

test("a database is temporary only if no option may have been meant as its directory", () => {
  for (const options of [{ dir: undefined }, { dir: null }, { dataDir: undefined }])
    assert.throws(() => check(options), /^TypeError: open: \w+ has no value, so the data would be deleted/);
  // @ts-expect-error With exactOptionalPropertyTypes, the compiler finds an unset variable too.
  assert.throws(() => check({ dir: process.env["UNSET"] } satisfies OpenOptions), /dir has no value/);
  for (const options of ["", null, "./data"]) assert.throws(() => check(options), /the options must be an object/);
  for (const options of [{}, { heapMb: undefined }, { dir: "data", dataDir: undefined }]) check(options);
});

test("a peer port that other machines can reach needs authentication, or insecure", () => {
  const at = (address: string) => ({ name: "a", cluster: { a: address, b: "10.0.0.2:2380" }, secret: undefined });
  const remote = at("10.0.0.1:2380");
  for (const options of [
    remote,
    at("127.example.com:2380"),
    { ...remote, insecure: "false" },
    { ...remote, flags: { "peer-auto-tls": "true" } },
    { ...remote, flags: { "peer-secret-file": "" } },
    { ...at("127.0.0.1:2380"), flags: { "listen-peer-urls": "http://127.0.0.1:2380,http://0.0.0.0:2381" } },
  ])
    assert.throws(() => check(options), /^TypeError: open: anyone who can reach .* insecure: true$/);
  for (const options of [
    ...["127.0.0.2:2380", "localhost:2380", "[::1]:2380"].map(at),
    { ...remote, insecure: true },
    { ...remote, secret: "s".repeat(32) },
    { ...remote, tls: { ca: "ca", cert: "cert", key: "key" } },
    { ...remote, flags: { "--peer-secret-file": "secret" } },
    { ...remote, flags: { "listen-peer-urls": "http://127.0.0.1:2380" } },
  ])
    check(options);
});

test("a relative dir cannot create a database in the output of a build", (t) => {
  const home = temporaryDirectory();
  const standalone = path.join(home, ".next", "standalone");
  for (const dir of ["existing/member", "empty"]) mkdirSync(path.join(standalone, dir), { recursive: true });
  symlinkSync(home, path.join(standalone, "volume"));
  const previous = process.cwd();
  t.after(() => process.chdir(previous));
  process.chdir(standalone);
  for (const dir of ["data", "./a/b", "empty", "../../.output/data"])
    assert.throws(() => check({ dir }), /^TypeError: open: .* build` deletes with all data; pass an absolute path/);
  for (const dir of ["existing", "volume/data", "../../data", "../../node_modules/.cache/db", path.resolve("data")])
    check({ dir });
});
