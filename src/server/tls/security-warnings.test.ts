import assert from "node:assert/strict";
import { test } from "node:test";
import { loadConfig } from "../config/server-config.ts";
import { securityWarnings } from "./security-warnings.ts";

const weaknesses = (...flags: string[]) => securityWarnings(loadConfig(flags, {}).config).join("\n");

test("an exposed peer port without peer authentication causes a warning", () => {
  const exposed = "--listen-peer-urls=http://10.0.0.1:2380,http://127.0.0.1:2380";
  assert.match(weaknesses(exposed), /^anyone who can reach http:\/\/10.0.0.1:2380 can .* set --peer-secret-file/);
  assert.equal(weaknesses(exposed, "--peer-secret-file=s"), "");
  const secure = ["--listen-peer-urls=https://0.0.0.0:2380", "--peer-cert-file=c", "--peer-key-file=k"];
  assert.match(weaknesses(...secure), /anyone who can reach/, "encryption alone does not authenticate");
  assert.equal(weaknesses(...secure, "--peer-trusted-ca-file=ca"), "");
  assert.match(weaknesses("--peer-allow-insecure"), /^--peer-allow-insecure accepts .* remove it/);
  assert.equal(weaknesses(), "", "loopback only");
});

test("an exposed plaintext client port causes a warning if a certificate is configured", () => {
  const flags = ["--advertise-client-urls=https://h:1", "--cert-file=c", "--key-file=k"];
  assert.match(
    weaknesses("--listen-client-urls=http://10.0.0.1:1", ...flags),
    /^client connections to http:\/\/10.0.0.1:1 are neither/,
  );
  assert.equal(weaknesses("--listen-client-urls=https://10.0.0.1:1,http://[::1]:1", ...flags), "");
});
