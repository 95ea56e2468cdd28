// Records the calls of the application under test, and reports the points at which a fault can be injected.
//
// One call may send many requests: `lock` grants a lease, joins a queue, and renews the lease while the lock is held.
// AsyncLocalStorage associates each request with its call.

import { AsyncLocalStorage } from "node:async_hooks";
import { errorNameOf } from "../../client/internal/index.ts";
import { type CallConnection, currentIncarnation, errorText, type Incarnation } from "../../lab/engine/index.ts";
import { KeyLocks } from "./key-locks.ts";
import type { Step } from "./step.ts";

/** A point in an app's execution at which a fault can be injected. */
export interface InjectionPoint {
  readonly app: Incarnation;
  /**
   * "result" is just before the app receives a result or an event. "tick" is periodic, regardless of the app's
   * activity.
   */
  readonly phase: "request" | "result" | "tick";
  readonly call?: Step | undefined;
  /** For a request, its connection and, if it goes to a member, the name of the etcd RPC. */
  readonly wire?: CallConnection;
  readonly rpc?: string | undefined;
}

export type NewCall = Pick<Step, "text" | "site" | "key" | "isSerializable"> & { readonly method: string };

interface HeldLock {
  readonly holder: Incarnation;
  readonly name: string;
  readonly ttlMs: number;
  readonly sinceMs: number;
}

const currentCall = new AsyncLocalStorage<Step>();

/** "put at worker.ts:18" */
export function callSiteOf({ method, site }: Step): string {
  return `${method} at ${site ?? "an unknown line"}`;
}

export class CallLog {
  readonly steps: Step[] = [];
  /** The call sites of apps, and whether a fault was aimed at them. */
  readonly sites = new Map<string, boolean>();
  /** The TTLs that the application has requested. */
  readonly ttlsMs = new Set<number>();
  /** The TTLs of locks and renewed leases. The client reports their loss, and the application must handle it. */
  readonly renewedTtlsMs = new Set<number>();
  /** The locks and leaderships that are held, as far as their holders know. */
  readonly held = new Map<object, HeldLock>();
  readonly keyLocks = new KeyLocks();
  hasLocks = false;
  hasSerializableReads = false;
  /** Whether the test body has read key history, or has failed to read it because of a compaction. */
  bodyNeedsHistory = false;
  readonly #onPoint: (point: InjectionPoint) => void;

  constructor(onPoint: (point: InjectionPoint) => void) {
    this.#onPoint = onPoint;
  }

  /** The call in whose async context the current code runs. */
  get current(): Step | undefined {
    return currentCall.getStore();
  }

  locksOf(app: Incarnation): HeldLock[] {
    return [...this.held.values()].filter(({ holder }) => holder === app);
  }

  /** Records a step, unless the process has crashed. The call site defaults to that of the current call. */
  add(process: Incarnation, fields: Omit<Step, "atMs" | "process">): Step {
    const step = { atMs: process.now(), process: process.name, site: this.current?.site, ...fields };
    if (!process.isDead) this.steps.push(step);
    return step;
  }

  /** Records a call, and makes it. */
  async call<Result>(
    caller: Incarnation,
    call: NewCall,
    { invoke, textOf }: { invoke(): Result | Promise<Result>; textOf(result: Result): string },
  ): Promise<Result> {
    const step = this.begin(caller, call);
    try {
      const result = await this.runInCall(step, invoke);
      if (!caller.isDead) Object.assign(step, { endMs: caller.now(), result: textOf(result) });
      await this.beforeResult(caller, step);
      return result;
    } catch (error) {
      const { text, ...failure } = this.noteFailure(caller, error);
      if (!caller.isDead) Object.assign(step, { endMs: caller.now(), result: text, ...failure });
      throw error;
    }
  }

  begin(caller: Incarnation, call: NewCall): Step {
    const step = this.add(caller, { kind: "call", ...call });
    const site = callSiteOf(step);
    if (caller.kind === "app" && !this.sites.has(site)) this.sites.set(site, false);
    return step;
  }

  /** Runs `act`, and attributes its requests to `call`. */
  runInCall<Result>(call: Step, act: () => Result): Result {
    return currentCall.run(call, act);
  }

  /** Reports that the current process is about to send a request. */
  sending(wire: CallConnection, rpc?: string): void {
    const app = currentIncarnation();
    if (app?.kind === "app") this.#onPoint({ app, phase: "request", call: this.current, wire, rpc });
  }

  /**
   * Reports that a result is about to be delivered. If a fault then pauses or crashes the caller, returns a promise
   * that resolves after the pause, or never after a crash.
   */
  beforeResult(caller: Incarnation, call: Step): Promise<void> | undefined {
    if (caller.kind !== "app" || caller.isPaused) return undefined;
    this.#onPoint({ app: caller, phase: "result", call });
    return caller.isDead || caller.isPaused ? new Promise((resolve) => caller.deliver(resolve)) : undefined;
  }

  /** Returns the fields of the step that failed. */
  noteFailure(caller: Incarnation, error: unknown): Pick<Step, "text" | "isFailed" | "isCompacted"> {
    const [text = ""] = errorText(error).split("\n");
    const isCompacted = errorNameOf(error) === "compacted";
    if (caller.kind !== "app" && isCompacted) this.bodyNeedsHistory = true;
    return { text, isFailed: true, isCompacted };
  }
}
