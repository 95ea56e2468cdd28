// Runs long work in steps, so that the event loop can handle other events in between.

import type { Steps } from "../../base/index.ts";
import { RpcError } from "../../protocol/etcd/index.ts";
import type { Call } from "./service.ts";

/** All long work together may use this much of a turn. */
const TURN_MS = 5;

/** Small work is done immediately, until a turn of the event loop has lasted this long: many requests may have arrived together. */
const FIRST_STEPS_MS = 10;

/** The end of that time; undefined: nothing has been done in this turn. */
let firstStepsUntil: number | undefined;

/** Each call does one step. True: it was the last one. */
const underway: (() => boolean)[] = [];

/**
 * Does the first step immediately if there is time, so that small work doesn't wait. The other steps follow in later turns, in which all
 * pending work takes its steps in rotation. Rejects when the call is cancelled.
 */
export function inTurns<Result>(steps: Steps<Result>, call?: Pick<Call, "onCancel">): Promise<Result> | Result {
  if (hasTime()) {
    const first = steps.next();
    if (first.done === true) return first.value;
  }
  return new Promise((resolve, reject) => {
    let cancelled = false;
    call?.onCancel(() => {
      cancelled = true;
    });
    const step = (): boolean => {
      try {
        if (cancelled) {
          steps.return(undefined as Result); // nobody sees it
          reject(new RpcError("cancelled", "the client cancelled the request"));
          return true;
        }
        const next = steps.next();
        if (next.done === true) resolve(next.value);
        return next.done === true;
      } catch (error) {
        reject(error);
        return true;
      }
    };
    underway.push(step);
    if (underway.length === 1) setImmediate(turn);
  });
}

/** Whether this turn of the event loop has time for more small work. */
export function hasTime(): boolean {
  const now = performance.now();
  if (firstStepsUntil === undefined) {
    firstStepsUntil = now + FIRST_STEPS_MS;
    setImmediate(() => {
      firstStepsUntil = undefined;
    });
  }
  return now < firstStepsUntil;
}

function turn(): void {
  const until = performance.now() + TURN_MS;
  while (underway.length > 0 && performance.now() < until) {
    const next = underway.shift();
    if (next?.() === false) underway.push(next);
  }
  if (underway.length > 0) setImmediate(turn);
}
