// How two members prove to each other that they know the secret of their cluster, without sending it. Each side computes an HMAC over random bytes
// of both, so what was recorded on one connection proves nothing on another.
//
//   a -> b   hello, 32 random bytes
//   b -> a   32 random bytes, HMAC(secret, "called", hello, both)      b knows the secret
//   a -> b   HMAC(secret, "caller", hello, both)                       a knows it, too
//
// The role is part of the HMAC: otherwise b could send back what it received.
import { createHmac, randomBytes, timingSafeEqual } from "node:crypto";

const RANDOM_BYTES = 32;

/** Whoever records a connection can try secrets at leisure, so it must be too long for that. */
export const SECRET_CHARS_MIN = 32;

export interface ProofInput {
  /** "caller" and "called": the ends of a connection between members. "asking" and "answering": those of a question over HTTP. */
  readonly role: "caller" | "called" | "asking" | "answering";
  readonly parts: readonly Uint8Array[];
}

export class ClusterSecret {
  readonly #secrets: readonly string[];
  /** Peers without a proof are refused. */
  readonly isRequired: boolean;

  /** The first one is used for proofs, all are accepted: so the secret can be replaced while the members run. */
  constructor(secrets: readonly [string, ...string[]], { isRequired }: { readonly isRequired: boolean }) {
    this.#secrets = secrets;
    this.isRequired = isRequired;
  }

  prove(statement: ProofInput): Buffer {
    return hmac(this.#secrets[0] ?? "", statement);
  }

  isProven(proof: Uint8Array, statement: ProofInput): boolean {
    return this.#secrets.some((secret) => {
      const expected = hmac(secret, statement);
      return proof.length === expected.length && timingSafeEqual(proof, expected);
    });
  }
}

/** Bytes that were never used before. */
export function freshBytes(): Buffer {
  return randomBytes(RANDOM_BYTES);
}

function hmac(secret: string, { role, parts }: ProofInput): Buffer {
  const bytes = createHmac("sha256", secret).update(`keelson ${role}\n`);
  for (const part of parts) bytes.update(`${part.length}\n`).update(part);
  return bytes.digest();
}
