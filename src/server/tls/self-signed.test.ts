import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import { test } from "node:test";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { loadConfig } from "../config/server-config.ts";
import { withSelfSigned } from "./self-signed.ts";

test("--auto-tls creates a certificate for this member's addresses, and keeps it while it is valid", async () => {
  const dataDir = temporaryDirectory();
  const certificateOf = async (...flags: string[]): Promise<X509Certificate | undefined> => {
    const words = [`--data-dir=${dataDir}`, "--listen-client-urls=https://10.0.0.1:2379", ...flags];
    const { config } = loadConfig([...words, "--advertise-client-urls=https://db.example:2379"], {});
    const { certificate } = await withSelfSigned(config.security.clients, config);
    if (certificate === undefined) return undefined;
    assert.equal(statSync(certificate.keyFile).mode & 0o777, 0o600);
    return new X509Certificate(readFileSync(certificate.certFile));
  };
  assert.equal(await certificateOf(), undefined);
  const first = await certificateOf("--auto-tls", "--self-signed-cert-validity=2");
  assert.ok(first?.checkIP("10.0.0.1") !== undefined && first.checkHost("db.example") !== undefined);
  assert.equal(Math.round((first.validToDate.getTime() - Date.now()) / 86_400_000), 730);
  assert.equal((await certificateOf("--auto-tls"))?.fingerprint256, first.fingerprint256);
});
