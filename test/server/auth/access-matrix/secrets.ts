// The marked secrets of a cluster, and a search for them in any encoding that a response may use.
import { createHash } from "node:crypto";

/**
 * The stages of the cluster's history, in order. Data is written in each. A caller that lost its permission may still
 * read older data from a member that lags (docs/operate/security.md), so every secret records its stage.
 */
export const Stage = { beforeAuth: 0, afterAuth: 1, afterRevocation: 2 } as const;
export type Stage = (typeof Stage)[keyof typeof Stage];

/** Secrets that root may read. */
export const DATA_KINDS = [
  "key",
  "value",
  "leased key",
  "election value",
  "user name",
  "role name",
  "permission",
  "password hash",
] as const;
export type DataKind = (typeof DATA_KINDS)[number];

export type Secret =
  | { readonly kind: DataKind; readonly stage: Stage }
  /** Not even root may read these. */
  | { readonly kind: "password" | "token key" | "JWT key" | "peer secret" | "root's token"; readonly stage?: never };

export class Secrets {
  readonly #byEncoding = new Map<string, Secret>();
  #pattern: RegExp | undefined;

  /** Registers and returns a unique marker string for `secret`. */
  mark(secret: Secret): string {
    const text = createHash("sha256").update(nameOf(secret)).digest("hex").slice(0, 32);
    this.add(secret, Buffer.from(text));
    return text;
  }

  /** Registers a secret whose bytes the test doesn't choose. */
  add(secret: Secret, bytes: Uint8Array): void {
    for (const encoding of encodingsOf(Buffer.from(bytes))) this.#byEncoding.set(encoding, secret);
    this.#pattern = undefined;
  }

  /** The secrets in `text`, which has one character per byte. */
  foundIn(text: string): readonly Secret[] {
    this.#pattern ??= new RegExp([...this.#byEncoding.keys()].map(literal).join("|"), "g");
    const found = text.match(this.#pattern) ?? [];
    return [...new Set(found.flatMap((encoding) => this.#byEncoding.get(encoding) ?? []))];
  }
}

export function nameOf({ kind, stage }: Secret): string {
  return stage === undefined ? kind : `${kind} (${Object.keys(Stage)[stage]})`;
}

function encodingsOf(bytes: Buffer): readonly string[] {
  const hex = bytes.toString("hex");
  // Base64 encodes groups of three bytes. One of these three runs of whole groups is aligned, whatever precedes the
  // secret.
  const runs = [0, 1, 2].map((from) => bytes.subarray(from, bytes.length - ((bytes.length - from) % 3)));
  const base64 = runs.flatMap((run) => [run.toString("base64"), run.toString("base64url")]);
  return [bytes.toString("latin1"), hex, hex.toUpperCase(), ...base64];
}

function literal(text: string): string {
  return text.replace(/\W/g, (character) => `\\x${character.charCodeAt(0).toString(16).padStart(2, "0")}`);
}
