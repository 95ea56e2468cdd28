// The calls of a program: their record, and the points in them at which a fault can strike.
//
// One call may send many requests: `lock` grants a lease, joins a queue, and renews the lease for as long as it is
// held. AsyncLocalStorage tells to which call a request belongs.

import { AsyncLocalStorage } from "node:async_hooks";
import { errorNameOf } from "../../client/internal/index.ts";
import { currentIncarnation, errorText, type Incarnation, type Wire } from "../../lab/engine/index.ts";
import { KeyLocks } from "./key-locks.ts";
import type { Step } from "./step.ts";

/** A moment of an app. */
export interface Point {
  readonly app: Incarnation;
  /** "result": the app is about to receive a result or an event. "tick": time has passed, whatever the app does. */
  readonly phase: "request" | "result" | "tick";
  readonly call?: Step | undefined;
  /** Of a request: its connection, and etcd's name of it if it goes to a member. */
  readonly wire?: Wire;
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
  /** The TTLs that the program has asked for. */
  readonly ttlsMs = new Set<number>();
  /** Those of locks and renewed leases, whose loss the client reports and a program must handle. */
  readonly renewedTtlsMs = new Set<number>();
  /** The locks and leaderships that are held, as far as their holders know. */
  readonly held = new Map<object, HeldLock>();
  readonly keyLocks = new KeyLocks();
  hasLocks = false;
  hasSerializableReads = false;
  /** The body has read the history, or has failed to because it was compacted. */
  bodyNeedsHistory = false;
  readonly #reached: (point: Point) => void;

  constructor(reached: (point: Point) => void) {
    this.#reached = reached;
  }

  /** The call that the calling code works for. */
  get current(): Step | undefined {
    return currentCall.getStore();
  }

  locksOf(app: Incarnation): HeldLock[] {
    return [...this.held.values()].filter(({ holder }) => holder === app);
  }

  /** Records a step of a process, unless that has crashed. Its default site is that of the current call. */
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
      const result = await this.within(step, invoke);
      if (!caller.isDead) Object.assign(step, { endMs: caller.now(), result: textOf(result) });
      await this.returning(caller, step);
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

  /** The requests of `act` belong to `call`. */
  within<Result>(call: Step, act: () => Result): Result {
    return currentCall.run(call, act);
  }

  /** The calling code is about to send a request. */
  sending(wire: Wire, rpc?: string): void {
    const app = currentIncarnation();
    if (app?.kind === "app") this.#reached({ app, phase: "request", call: this.current, wire, rpc });
  }

  /** Resolves when the caller may have its result: now, after its pause, or never if it crashes. */
  returning(caller: Incarnation, call: Step): Promise<void> | undefined {
    if (caller.kind !== "app" || caller.isPaused) return undefined;
    this.#reached({ app: caller, phase: "result", call });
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
