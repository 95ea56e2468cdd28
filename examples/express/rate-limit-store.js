// A store for express-rate-limit: `rateLimit({ store: rateLimitStore(client), ... })`.

/** Give each limiter its own store and `prefix`. Its `windowMs` is rounded up to whole seconds. */
export function rateLimitStore(client, { prefix = "hits/" } = {}) {
  let ttlSeconds;

  /** Repairs a counter that someone has overwritten, which would otherwise block its client forever. */
  async function increment(key) {
    const count = () => client.increment(key, { ttlSeconds, withExpiry: true });
    const { value, expiresAt } = await count().catch(async (error) => {
      const isInvalidValue = error instanceof TypeError || error instanceof RangeError;
      if (!isInvalidValue) throw error;
      await client.delete(key);
      return await count();
    });
    if (expiresAt !== undefined) return { totalHits: value, resetTime: expiresAt };
    // A put removes the TTL, and `increment` sets one only when it creates the key.
    await client.update(key, (kv) => (kv?.lease === 0n ? kv.value : undefined), { ttlSeconds });
    return { totalHits: value, resetTime: new Date(Date.now() + 1000 * Math.ceil(ttlSeconds)) };
  }

  /** Uses increments rather than `update`, which would conflict with concurrent requests. */
  async function decrement(key) {
    const hits = Number((await client.getKey(key))?.text ?? 0);
    if (hits <= 0) return;
    const remaining = await client.increment(key, { by: -1, ttlSeconds });
    // The window may have ended since the read. A negative count would admit extra requests in the next window.
    if (remaining < 0) await client.increment(key, { ttlSeconds });
  }

  return {
    prefix,
    init({ windowMs }) {
      ttlSeconds = windowMs / 1000;
    },
    increment: (key) => increment(prefix + key),
    // Version 7 of express-rate-limit does not handle a rejection here, which would end the process.
    decrement: (key) => decrement(prefix + key).catch((error) => console.error("a hit may remain counted:", error)),
    resetKey: (key) => client.delete(prefix + key),
  };
}
