// Makes Date, Temporal, performance.now, process.hrtime and process.uptime use virtual time. Clock faults affect only
// Date and Temporal.
import { currentIncarnation, EPOCH_MS, type Incarnation } from "../incarnation.ts";
import type { Patches } from "./patches.ts";

const NS_PER_SECOND = 1_000_000_000;

export function replaceClocks(patches: Patches): void {
  for (const owner of new Set([performance, process.getBuiltinModule("node:perf_hooks").performance])) {
    const { timeOrigin } = owner;
    patches.replaceInSimulation(owner, "now", (incarnation) => incarnation.now());
    patches.define(owner, "timeOrigin", { get: () => (currentIncarnation() === undefined ? timeOrigin : EPOCH_MS) });
  }
  patches.replaceInSimulation(process, "uptime", (incarnation) => incarnation.now() / 1000);
  patches.replaceInSimulation(process.hrtime, "bigint", (incarnation) => BigInt(nanosecondsOf(incarnation)));
  patches.replaceInSimulation(process, "hrtime", (incarnation, [seconds, nanoseconds] = [0, 0]) => {
    const elapsed = nanosecondsOf(incarnation) - seconds * NS_PER_SECOND - nanoseconds;
    return [Math.floor(elapsed / NS_PER_SECOND), elapsed % NS_PER_SECOND];
  });
  patches.replaceInSimulation(Date, "now", (incarnation) => incarnation.wallMs());
  // A proxy shares the prototype, so `instanceof` works for dates from inside and outside a run.
  const value = new Proxy(Date, {
    construct: (real, args, target) => Reflect.construct(real, args.length === 0 ? [real.now()] : args, target),
    apply: (real) => new real(real.now()).toString(),
  });
  // Libraries recognize a date by `date.constructor === Date`.
  patches.define(Date.prototype, "constructor", { value, writable: true });
  patches.define(globalThis, "Date", { value, writable: true });
  // Node can be built without Temporal.
  if (typeof Temporal !== "undefined") replaceTemporalNow(patches);
}

function replaceTemporalNow(patches: Patches): void {
  const { Now, Instant } = Temporal;
  const instant = (incarnation: Incarnation) => Instant.fromEpochMilliseconds(incarnation.wallMs());
  const zoned = (incarnation: Incarnation, zone: Temporal.TimeZoneLike = Now.timeZoneId()) =>
    instant(incarnation).toZonedDateTimeISO(zone);
  patches.replaceInSimulation(Now, "instant", instant);
  patches.replaceInSimulation(Now, "zonedDateTimeISO", zoned);
  patches.replaceInSimulation(Now, "plainDateTimeISO", (incarnation, zone) =>
    zoned(incarnation, zone).toPlainDateTime(),
  );
  patches.replaceInSimulation(Now, "plainDateISO", (incarnation, zone) => zoned(incarnation, zone).toPlainDate());
  patches.replaceInSimulation(Now, "plainTimeISO", (incarnation, zone) => zoned(incarnation, zone).toPlainTime());
}

function nanosecondsOf(incarnation: Incarnation): number {
  return Math.round(incarnation.now() * 1e6);
}
