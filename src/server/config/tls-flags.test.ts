import assert from "node:assert/strict";
import { test } from "node:test";
import { loadConfig } from "./server-config.ts";

const securityOf = (...flags: string[]) => loadConfig(flags, {}).config.security;

test("--trusted-ca-file makes client certificates mandatory, as in etcd", () => {
  const { clients, peers } = securityOf("--trusted-ca-file=ca.pem");
  assert.deepEqual([clients.requiresCertificate, peers.requiresCertificate], [true, false]);
  assert.deepEqual([clients.checksCallerAddress, peers.checksCallerAddress], [false, true]);
  const skips = securityOf("--experimental-peer-skip-client-san-verification").peers;
  assert.equal(skips.checksCallerAddress, false);
});

test("client certificates identify users only with --client-cert-auth", () => {
  const identityOf = (...flags: string[]) => securityOf("--trusted-ca-file=ca.pem", ...flags).clientIdentity;
  assert.deepEqual([identityOf(), identityOf("--client-cert-auth")], [undefined, "cn"]);
  assert.equal(identityOf("--client-cert-auth", "--client-cert-identity=uri"), "uri");
});

test("--cipher-suites accepts Go and IANA names, and always leaves a TLS 1.3 suite enabled", () => {
  const ciphers = (names: string): string => securityOf("--cipher-suites", names).clients.ciphers;
  const newer = "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";
  assert.equal(
    ciphers("TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305"),
    `${newer}:ECDHE-RSA-AES256-GCM-SHA384:ECDHE-ECDSA-CHACHA20-POLY1305`,
  );
  assert.match(ciphers("TLS_AES_256_GCM_SHA384"), /^TLS_AES_256_GCM_SHA384:ECDHE-ECDSA-AES128-GCM-SHA256:/);
  assert.doesNotMatch(ciphers(""), /SHA(:|$)|CBC|RC4/, "forward secrecy and authenticated encryption only");
  assert.throws(
    () => ciphers("TLS_RSA_WITH_RC4_128_SHA"),
    /--cipher-suites is "TLS_RSA_WITH_RC4_128_SHA"; allowed: names/,
  );
});

test("ineffective or contradictory TLS flags are rejected", () => {
  const refusals: readonly [flags: string[], RegExp][] = [
    [["--client-cert-auth"], /^ServerConfigError: --client-cert-auth needs --trusted-ca-file$/],
    [["--peer-client-cert-auth"], /--peer-client-cert-auth needs --peer-trusted-ca-file/],
    [["--client-crl-file=crl.pem"], /--client-crl-file .* need --trusted-ca-file/],
    [["--peer-cert-allowed-cn=member"], /--peer-cert-allowed-.* need --peer-trusted-ca-file/],
    [
      ["--peer-trusted-ca-file=ca.pem", "--peer-cert-allowed-cn=a", "--peer-cert-allowed-hostname=b"],
      /are mutually exclusive/,
    ],
    [["--tls-min-version=TLS1.3", "--tls-max-version=TLS1.2"], /--tls-min-version is higher/],
    [["--tls-min-version=TLS1.1"], /allowed: TLS1.2, TLS1.3$/],
  ];
  for (const [flags, expected] of refusals) assert.throws(() => securityOf(...flags), expected, flags.join(" "));
});
