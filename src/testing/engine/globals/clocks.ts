// The clocks that a program can read, in virtual time. Only `Date` is affected by clock faults.
import { currentHost, EPOCH_MS, type Host } from "../host.ts";
import type { Patches } from "./patches.ts";

const NS_PER_SECOND = 1_000_000_000;

export function replaceClocks(patches: Patches): void {
  for (const owner of new Set([performance, process.getBuiltinModule("node:perf_hooks").performance])) {
    const { timeOrigin } = owner;
    patches.inHosts(owner, "now", (host) => host.now());
    patches.define(owner, "timeOrigin", { get: () => (currentHost() === undefined ? timeOrigin : EPOCH_MS) });
  }
  patches.inHosts(process, "uptime", (host) => host.now() / 1000);
  patches.inHosts(process.hrtime, "bigint", (host) => BigInt(nanosecondsOf(host)));
  patches.inHosts(process, "hrtime", (host, [seconds, nanoseconds] = [0, 0]) => {
    const elapsed = nanosecondsOf(host) - seconds * NS_PER_SECOND - nanoseconds;
    return [Math.floor(elapsed / NS_PER_SECOND), elapsed % NS_PER_SECOND];
  });
  patches.inHosts(Date, "now", (host) => host.wallMs());
  // A proxy shares the prototype, so `instanceof` works for dates from inside and outside a run.
  const value = new Proxy(Date, {
    construct: (real, args, target) => Reflect.construct(real, args.length === 0 ? [real.now()] : args, target),
    apply: (real) => new real(real.now()).toString(),
  });
  // Libraries recognize a date by `date.constructor === Date`.
  patches.define(Date.prototype, "constructor", { value, writable: true });
  patches.define(globalThis, "Date", { value, writable: true });
}

function nanosecondsOf(host: Host): number {
  return Math.round(host.now() * 1e6);
}
