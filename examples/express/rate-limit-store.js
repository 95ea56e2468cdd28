// A store for express-rate-limit: `rateLimit({ store: rateLimitStore(client), ... })`.

/** Give each limiter its own store and `prefix`. Its `windowMs` is rounded up to whole seconds. */
export function rateLimitStore(client, { prefix = "hits/" } = {}) {
  let ttlSeconds;
  return {
    prefix,
    init({ windowMs }) {
      ttlSeconds = windowMs / 1000;
    },
    async increment(key) {
      const { value, expiresAt } = await client.increment(prefix + key, { ttlSeconds, withExpiry: true });
      return { totalHits: value, resetTime: expiresAt };
    },
    // Uses increments rather than `update`, which would conflict with concurrent requests.
    async decrement(key) {
      const hits = Number((await client.getKey(prefix + key))?.text ?? 0);
      if (hits <= 0) return;
      const remaining = await client.increment(prefix + key, { by: -1, ttlSeconds });
      // The window may have ended since the read. A negative count would admit extra requests in the next window.
      if (remaining < 0) await client.increment(prefix + key, { ttlSeconds });
    },
    resetKey: (key) => client.delete(prefix + key),
  };
}
