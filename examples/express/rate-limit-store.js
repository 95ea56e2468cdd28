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
    decrement: (key) => client.increment(prefix + key, { by: -1, ttlSeconds }),
    resetKey: (key) => client.delete(prefix + key),
  };
}
