// The claims of JSON Web Tokens whose signature has been verified, because that costs several times as much as a get.
import type { JWTPayload } from "jose";

/** The total length of the cached tokens: about 8,000 RS256 tokens. Other issuers' tokens can be much longer. */
export const CACHED_CHARACTERS_MAX = 4_000_000;

export class JwtCache {
  readonly #claims = new Map<string, JWTPayload>();
  #characters = 0;

  /** Returns undefined if the token is not cached, has expired, or is not valid yet. */
  claimsOf(token: string, nowMs: number): JWTPayload | undefined {
    const claims = this.#claims.get(token);
    if (claims?.exp === undefined) return undefined;
    const nowSeconds = Math.floor(nowMs / 1000);
    return (claims.nbf ?? nowSeconds) <= nowSeconds && nowSeconds < claims.exp ? claims : undefined;
  }

  /** A full cache starts afresh, which drops the expired tokens, and costs each client one verification. */
  add(token: string, claims: JWTPayload): void {
    if (this.#claims.has(token)) return;
    if (this.#characters + token.length > CACHED_CHARACTERS_MAX) {
      this.#claims.clear();
      this.#characters = 0;
    }
    this.#claims.set(token, claims);
    this.#characters += token.length;
  }
}
