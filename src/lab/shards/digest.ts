// Short digests, by which reports identify code and configs.
import { createHash } from "node:crypto";

/** The first 12 hex digits of a SHA-256 over all pieces and their boundaries. */
export function digestOf(pieces: Iterable<string | Uint8Array>): string {
  const hash = createHash("sha256");
  for (const piece of pieces) hash.update(`${Buffer.byteLength(piece)}:`).update(piece);
  return hash.digest("hex").slice(0, 12);
}
