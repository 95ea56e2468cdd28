// Idle expiry of tokens (--auth-token-ttl).
//
// As in etcd, each member tracks the uses that it sees, in memory, so a request writes nothing to the log. A member
// that has not seen a token, or has restarted, falls back to the token's time of issue. It may thus refuse a token that
// is in use elsewhere, and the client signs in again. It never accepts a token that has been idle for longer than the
// TTL.

export class TokenExpiry {
  private readonly ttlMs: number;
  /** The last use of each token, in ms since the epoch. Only tokens with a valid signature get here. */
  private readonly lastUsedMs = new Map<string, number>();
  private lastSweepMs = 0;

  constructor({ ttlMs }: { readonly ttlMs: number }) {
    this.ttlMs = ttlMs;
  }

  /** Records a use of the token. Returns false if the token has expired. */
  use(token: string, { issuedMs, nowMs }: { readonly issuedMs: number; readonly nowMs: number }): boolean {
    if (this.hasTtlElapsed(this.lastSweepMs, nowMs)) this.sweep(nowMs);
    if (this.hasTtlElapsed(this.lastUsedMs.get(token) ?? issuedMs, nowMs)) return false;
    this.lastUsedMs.set(token, Math.max(issuedMs, nowMs)); // the clock of the issuer may be ahead
    return true;
  }

  private sweep(nowMs: number): void {
    this.lastSweepMs = nowMs;
    for (const [token, usedMs] of this.lastUsedMs) if (this.hasTtlElapsed(usedMs, nowMs)) this.lastUsedMs.delete(token);
  }

  private hasTtlElapsed(sinceMs: number, nowMs: number): boolean {
    return nowMs - sinceMs >= this.ttlMs;
  }
}
