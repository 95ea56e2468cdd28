// Idle expiry of tokens (--auth-token-ttl).
//
// As in etcd, each member tracks the uses that it sees, in memory, so a request writes nothing to the log. A member
// that has not seen a token, or has restarted, falls back to the token's time of issue. It may thus refuse a token that
// is in use elsewhere, and the client signs in again. It never accepts a token that has been idle for longer than the
// TTL.

export class TokenExpiry {
  private readonly ttlMs: number;
  /** The last use of each token, in ms since the epoch. Only tokens with a valid signature get here. */
  private readonly usedMs = new Map<string, number>();
  private sweptMs = 0;

  constructor({ ttlMs }: { readonly ttlMs: number }) {
    this.ttlMs = ttlMs;
  }

  /** Records a use of the token. Returns false if the token has expired. */
  use(token: string, { issuedMs, nowMs }: { readonly issuedMs: number; readonly nowMs: number }): boolean {
    if (this.isOver(this.sweptMs, nowMs)) this.sweep(nowMs);
    if (this.isOver(this.usedMs.get(token) ?? issuedMs, nowMs)) return false;
    this.usedMs.set(token, Math.max(issuedMs, nowMs)); // the clock of the issuer may be ahead
    return true;
  }

  private sweep(nowMs: number): void {
    this.sweptMs = nowMs;
    for (const [token, usedMs] of this.usedMs) if (this.isOver(usedMs, nowMs)) this.usedMs.delete(token);
  }

  private isOver(sinceMs: number, nowMs: number): boolean {
    return nowMs - sinceMs >= this.ttlMs;
  }
}
