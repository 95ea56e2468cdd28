// A limit on the bandwidth into one member of a proxied cluster.
import { PassThrough, Transform } from "node:stream";
import type { PeerProxies } from "./peer-proxies.ts";

/** A timer may be this late without lowering the rate. */
const BURST_MS = 100;

/** The rate, which may be changed at any time. Infinity removes the limit. */
interface Throttle {
  bytesPerSecond: number;
}

/**
 * Limits each connection that is opened from now on, in the direction towards the member with the index `receiver`.
 * Members send all large messages over one connection, so heartbeats are not delayed.
 */
export function throttle(links: PeerProxies, receiver: number, bytesPerSecond: number): Throttle {
  const limit = { bytesPerSecond };
  links.intercept((to) => {
    if (to !== receiver) return new PassThrough();
    let busyUntil = 0;
    return new Transform({
      transform(bytes: Buffer, _encoding, done) {
        const now = performance.now();
        busyUntil = Math.max(busyUntil, now - BURST_MS) + (1000 * bytes.length) / limit.bytesPerSecond;
        if (busyUntil <= now) done(null, bytes);
        else setTimeout(() => done(null, bytes), busyUntil - now);
      },
    });
  });
  return limit;
}
