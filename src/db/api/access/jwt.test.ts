import assert from "node:assert/strict";
import { createPublicKey, generateKeyPairSync, type KeyObject } from "node:crypto";
import { test } from "node:test";
import { JWT_ALGORITHMS, parseJwtKeys, validateJwtKeys } from "./jwt.ts";

/** Keys, and the algorithms that RFC 7518 and RFC 8037 allow for them, as far as they are supported. */
const KEYS: readonly (readonly [key: KeyObject, fits: RegExp | undefined])[] = [
  [generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey, /^[RP]S/],
  [generateKeyPairSync("rsa", { modulusLength: 1024 }).privateKey, undefined],
  [generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey, /^ES256/],
  [generateKeyPairSync("ec", { namedCurve: "P-384" }).privateKey, /^ES384/],
  [generateKeyPairSync("ec", { namedCurve: "P-521" }).privateKey, /^ES512/],
  [generateKeyPairSync("ec", { namedCurve: "secp256k1" }).privateKey, undefined],
  [generateKeyPairSync("ed25519").privateKey, /^EdDSA/],
  [generateKeyPairSync("x25519").privateKey, undefined],
];

const tryKeys = (algorithm: string, files: Parameters<typeof parseJwtKeys>[1]) =>
  validateJwtKeys({ algorithm, ttlSeconds: 60, ...parseJwtKeys(algorithm, files) });

test("a JWT key is accepted only for compatible algorithms, including a verify-only public key", async () => {
  for (const [at, [key, fits]] of KEYS.entries()) {
    const privateKey = Buffer.from(key.export({ type: "pkcs8", format: "pem" }));
    const publicKey = Buffer.from(createPublicKey(key).export({ type: "spki", format: "pem" }));
    for (const algorithm of JWT_ALGORITHMS.filter((name) => !name.startsWith("HS"))) {
      for (const files of [
        { privateKey, publicKey: undefined },
        { privateKey: undefined, publicKey },
      ]) {
        const tried = tryKeys(algorithm, files);
        if (fits?.test(algorithm)) await tried;
        else await assert.rejects(tried, /^Error: sign-method=\w+ needs an /, `key ${at} for ${algorithm}`);
      }
    }
  }
});

test("an empty HMAC secret for JWTs is rejected", async () => {
  await tryKeys("HS256", { privateKey: Buffer.from("x"), publicKey: undefined });
  await assert.rejects(tryKeys("HS256", { privateKey: Buffer.alloc(0), publicKey: undefined }), {
    message:
      "sign-method=HS256 needs a secret that is not empty, but the key is a secret of 0 bytes; change the key or the sign-method",
  });
});
