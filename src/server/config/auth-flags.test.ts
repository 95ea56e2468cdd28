import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { jwtOptionsOf } from "./auth-flags.ts";

test("JWT keys are parsed like other PEM files, and errors include the file name", () => {
  const directory = temporaryDirectory();
  const file = path.join(directory, "key.pem");
  const optionsFor = (name: string, content: string | Buffer) => {
    writeFileSync(file, content);
    return jwtOptionsOf(new Map(Object.entries({ "sign-method": "ES256", [name]: file })));
  };
  const { privateKey, publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const withBom = `\ufeff${privateKey.export({ type: "sec1", format: "pem" })}`;
  for (const name of ["priv-key", "pub-key"])
    assert.ok(optionsFor(name, withBom)?.verifyingKey.equals(publicKey), name);
  const encrypted = privateKey.export({ type: "pkcs8", format: "pem", cipher: "aes-128-cbc", passphrase: "secret" });
  assert.throws(() => optionsFor("priv-key", encrypted), /--auth-token: .*key\.pem is encrypted/);
});
