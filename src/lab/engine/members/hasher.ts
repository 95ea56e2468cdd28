// A fake password hasher for simulated members. It takes as long as bcrypt, but in virtual time and without threads. It
// is not secure.
import { hash } from "node:crypto";
import type { ApiHost } from "../../../db/api/index.ts";
import type { Incarnation } from "../incarnation.ts";

/** About the time of bcrypt at its default cost. */
const HASH_MS = 60;
/** The lengths in bcrypt's format, which the API checks: "$2b$10$" and the salt, then the digest. */
const SALTED_LENGTH = 29;
const DIGEST_LENGTH = 31;

export function virtualHasher(incarnation: Incarnation): ApiHost["hasher"] {
  const compute = (password: string, salted: string): Promise<string> =>
    new Promise((resolve) =>
      incarnation.after(HASH_MS, () => resolve(salted + hash("sha256", salted + password).slice(0, DIGEST_LENGTH))),
    );
  return {
    concurrency: 2,
    hash: (password, cost) =>
      compute(
        password,
        `$2b$${String(cost).padStart(2, "0")}$${incarnation.fillRandom(Buffer.alloc(11)).toString("hex")}`,
      ),
    verify: async (password, stored) => (await compute(password, stored.slice(0, SALTED_LENGTH))) === stored,
  };
}
