// Mutual authentication of members by a shared secret, which is never sent.
//
// Each side computes an HMAC over random bytes from both sides, so a recorded handshake can't be replayed. Member 1
// connects to member 2:
//
//   1 -> 2   hello, with 32 random bytes
//   2 -> 1   32 random bytes, HMAC(secret, "called", hello, those bytes)   2 knows the secret
//   1 -> 2   HMAC(secret, "caller", hello, those bytes)                    1 knows it, too
//
// The HMAC covers the role. Otherwise one side could reflect the other's proof.
//
// Releases before 0.3 treated comment lines in the secret file as secrets. A running cluster may depend on that: its
// members sign with their first line, and a comment may be all that they share. So existing members still accept a
// comment from each other, but a joining member needs a real secret. A member whose first line is a comment sends two
// proofs. Older members read only the first, which uses the comment. The second uses the real secret, for members whose
// file no longer has the comment.
import { createHmac, timingSafeEqual } from "node:crypto";
import type { Runtime } from "./runtime.ts";

const RANDOM_BYTES = 32;

/** A recorded handshake allows offline guessing, so the secret must be long. */
export const SECRET_CHARS_MIN = 32;

export interface ProofInput {
  /**
   * "caller" and "called": the ends of a connection between members. "asking" and "answering": client and server of an
   * HTTP request.
   */
  readonly role: "caller" | "called" | "asking" | "answering";
  readonly parts: readonly Uint8Array[];
}

/** The proofs that one side sends. At least one must be valid. */
export type Proofs = readonly [Uint8Array] | readonly [Uint8Array, Uint8Array];

interface SecretOptions {
  readonly isRequired: boolean;
  /** The secrets that releases before 0.3 find in the same file, in their order, if it has comments. */
  readonly legacy?: readonly string[];
}

export class ClusterSecret {
  /** These are `#` fields, so that logging or inspecting this object can't reveal them. */
  readonly #secrets: readonly [string, ...string[]];
  readonly #legacy: readonly string[];
  /** Whether peers without a proof are rejected. */
  readonly isRequired: boolean;

  /** The first secret signs proofs and all are accepted, so that the secret can be rotated without downtime. */
  constructor(secrets: readonly [string, ...string[]], { isRequired, legacy = [] }: SecretOptions) {
    this.#secrets = secrets;
    this.#legacy = legacy;
    this.isRequired = isRequired;
  }

  /** Returns the proof for the real secret. A joining member sends only this proof. */
  prove(statement: ProofInput): Buffer {
    return hmac(this.#secrets[0], statement);
  }

  /** The proofs that a member sends. */
  proveAsMember(statement: ProofInput): Proofs {
    const [first = this.#secrets[0]] = this.#legacy;
    return first === this.#secrets[0] ? [this.prove(statement)] : [hmac(first, statement), this.prove(statement)];
  }

  /** Whether the proof was made with a real secret, as is required of a joining member. */
  verifyProof(proof: Uint8Array, statement: ProofInput): boolean {
    return this.#secrets.some((secret) => isSame(proof, hmac(secret, statement)));
  }

  /** Whether the proofs are valid for an existing member, which may use a legacy comment line as its secret. */
  isProvenByMember(proofs: readonly Uint8Array[], statement: ProofInput): boolean {
    return [...this.#secrets, ...this.#legacy].some((secret) => {
      const expected = hmac(secret, statement);
      return proofs.some((proof) => isSame(proof, expected));
    });
  }
}

/** A new random nonce. */
export function randomNonce({ randomBytes }: Runtime): Buffer {
  return randomBytes(RANDOM_BYTES);
}

function hmac(secret: string, { role, parts }: ProofInput): Buffer {
  const bytes = createHmac("sha256", secret).update(`keelson ${role}\n`);
  for (const part of parts) bytes.update(`${part.length}\n`).update(part);
  return bytes.digest();
}

function isSame(proof: Uint8Array, expected: Uint8Array): boolean {
  return proof.length === expected.length && timingSafeEqual(proof, expected);
}
