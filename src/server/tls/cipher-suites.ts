// The names of cipher suites: Go's and IANA's in flags, translated to OpenSSL's.

/** With forward secrecy and authenticated encryption only. */
const STRONG = [
  ["TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "ECDHE-ECDSA-AES128-GCM-SHA256"],
  ["TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "ECDHE-RSA-AES128-GCM-SHA256"],
  ["TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", "ECDHE-ECDSA-AES256-GCM-SHA384"],
  ["TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", "ECDHE-RSA-AES256-GCM-SHA384"],
  ["TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256", "ECDHE-ECDSA-CHACHA20-POLY1305"],
  ["TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256", "ECDHE-RSA-CHACHA20-POLY1305"],
] as const;

/** For old clients. Go has more, with RC4 and 3DES, which OpenSSL no longer supports. */
const WEAK = [
  ["TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256", "ECDHE-ECDSA-AES128-SHA256"],
  ["TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256", "ECDHE-RSA-AES128-SHA256"],
  ["TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA", "ECDHE-ECDSA-AES128-SHA"],
  ["TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA", "ECDHE-RSA-AES128-SHA"],
  ["TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA", "ECDHE-ECDSA-AES256-SHA"],
  ["TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA", "ECDHE-RSA-AES256-SHA"],
  ["TLS_RSA_WITH_AES_128_GCM_SHA256", "AES128-GCM-SHA256"],
  ["TLS_RSA_WITH_AES_256_GCM_SHA384", "AES256-GCM-SHA384"],
  ["TLS_RSA_WITH_AES_128_CBC_SHA256", "AES128-SHA256"],
  ["TLS_RSA_WITH_AES_128_CBC_SHA", "AES128-SHA"],
  ["TLS_RSA_WITH_AES_256_CBC_SHA", "AES256-SHA"],
] as const;

/** The TLS 1.3 suites, which have the same names in Go and OpenSSL. */
const TLS_1_3 = ["TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256"] as const;

const OPENSSL_NAMES: ReadonlyMap<string, string> = new Map<string, string>([
  ...STRONG,
  ...WEAK,
  ...TLS_1_3.map((name) => [name, name] as const),
  // Go's names before 1.14.
  ["TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305", "ECDHE-ECDSA-CHACHA20-POLY1305"],
  ["TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305", "ECDHE-RSA-CHACHA20-POLY1305"],
]);

/**
 * Translates suite names to an OpenSSL cipher list, which defaults to the strong suites. Returns undefined if a name is
 * unknown. As in Go, all TLS 1.3 suites are enabled, unless `names` selects some of them.
 */
export function opensslCiphers(names: readonly string[]): string | undefined {
  const known = names.map((name) => OPENSSL_NAMES.get(name));
  if (known.includes(undefined)) return undefined;
  const tls12Suites = known.filter((name) => !name?.startsWith("TLS_"));
  const tls13Suites = known.filter((name) => name?.startsWith("TLS_"));
  const chosen = tls12Suites.length > 0 ? tls12Suites : STRONG.map(([, name]) => name);
  return [...(tls13Suites.length > 0 ? tls13Suites : TLS_1_3), ...chosen].join(":");
}
