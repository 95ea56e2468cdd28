// The commands take etcdctl's flags and variables for TLS.
import assert from "node:assert/strict";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { createAuthority, issueCertificate, writeCredentials } from "../../src/server/certificates/index.ts";
import { Cable } from "../support/cable.ts";
import { serveMember } from "../support/memory-host.ts";
import { type Outcome, runKeelson } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

describe("commands on a member that requires certificates", { concurrency: true }, () => {
  const directory = temporaryDirectory();
  const file = (name: string): string => path.join(directory, name);
  const resources = new AsyncDisposableStack();
  const flags = ["--cacert", file("ca.crt"), "--cert", file("alice.crt"), "--key", file("alice.key")];
  let endpoint = "";

  const run = (words: readonly string[], env: Readonly<Record<string, string>> = {}): Promise<Outcome> =>
    runKeelson(words, { env });

  before(async () => {
    const authority = await createAuthority();
    const member = await issueCertificate(authority, { name: "m1", hosts: ["127.0.0.1"] });
    writeCredentials(authority, { certFile: file("ca.crt"), keyFile: file("ca.key") });
    const alice = await issueCertificate(authority, { name: "alice" });
    writeCredentials(alice, { certFile: file("alice.crt"), keyFile: file("alice.key") });
    const served = resources.use(await serveMember());
    const secure = { ...member, ca: authority.cert, requestCert: true };
    endpoint = resources.use(await Cable.to(served.address, secure)).endpoint;
  });

  after(async () => {
    await resources.disposeAsync();
  });

  test("TLS flags work before and after the command", async () => {
    const put = await run(["put", "flags", "v", "--endpoints", `https://${endpoint}`, ...flags]);
    assert.deepEqual(put, { status: 0, stdout: "OK\n", stderr: "" });
    const words = ["--insecure-skip-tls-verify", `--endpoints=${endpoint}`, ...flags.slice(2), "get", "flags"];
    assert.equal((await run(words)).stdout, "flags\nv\n");
  });

  test("TLS settings are read from ETCDCTL_ environment variables", async () => {
    const env = {
      ETCDCTL_ENDPOINTS: `https://${endpoint}`,
      ETCDCTL_CACERT: file("ca.crt"),
      ETCDCTL_CERT: file("alice.crt"),
      ETCDCTL_KEY: file("alice.key"),
    };
    assert.deepEqual(await run(["put", "variables", "v"], env), { status: 0, stdout: "OK\n", stderr: "" });
    assert.match((await run(["endpoint", "health"], env)).stdout, /is healthy/);
  });

  for (const [name, words, status, message] of [
    ["no certificate", flags.slice(0, 2), 1, /: the server requires a client certificate .*--cert and --key/],
    [
      "an unknown authority",
      ["--insecure-transport=false"],
      1,
      /: the server's certificate comes from an unknown authority/,
    ],
    ["a missing file", ["--cacert", "nowhere.crt"], 2, /^keelson: --cacert: ENOENT: no such file or directory/],
    [
      "a certificate without a key",
      ["--cert", file("alice.crt")],
      2,
      /^keelson: --cert: the matching private key is also required$/,
    ],
    [
      "the wrong key",
      [...flags.slice(2, 5), file("ca.key")],
      2,
      /^keelson: --key: \S+ca\.key belongs to another certificate$/,
    ],
  ] as const) {
    test(`connecting over TLS with ${name} prints a one-line error`, async () => {
      const outcome = await run(["get", "k", "--endpoints", endpoint, ...words]);
      assert.equal(outcome.status, status);
      assert.match(outcome.stderr.trimEnd(), message);
      assert.equal(outcome.stderr.split("\n").length, 2);
    });
  }
});
