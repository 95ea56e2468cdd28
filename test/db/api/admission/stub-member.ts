// The API's admission control and authorization, in front of empty handlers and a member whose state the test sets.
import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { setImmediate } from "node:timers/promises";
import { create } from "@bufbuild/protobuf";
import { guardMethods } from "../../../../src/db/api/api.ts";
import { apiOptions, createApiHost, METHODS, type Member, type Outage } from "../../../../src/db/api/index.ts";
import { boundMethod, type Call } from "../../../../src/db/api/service.ts";
import { Startup } from "../../../../src/db/api/startup.ts";
import { fixedAvailability } from "../../../../src/db/member/availability.ts";
import type { RpcError } from "../../../../src/protocol/etcd/index.ts";
import { ManualClock } from "../manual-clock.ts";

/** The differences from a healthy voter. */
export interface StubState {
  readonly isStarting?: boolean;
  readonly isJoining?: boolean;
  readonly isLearner?: boolean;
  readonly leader?: "lost" | "none yet";
  readonly outage?: Outage["cause"];
  readonly isDiskSlow?: boolean;
  /** The member has not caught up since it started. */
  readonly isStale?: boolean;
  /** Authentication is enabled, and no caller has a token. */
  readonly deniesCallers?: boolean;
}

export interface StubCall {
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly request?: object;
  readonly connection?: string;
  readonly signal?: AbortSignal;
}

/** Filled in as the call proceeds. A stream that is served stays open, so it may get an error later. */
export interface Outcome {
  isServed: boolean;
  error?: RpcError;
  /** The time from the start of the call until it was served, or until its error. */
  afterMs?: number;
}

const JOIN_WAIT_MS = 3000;

export class StubMember {
  readonly clock = new ManualClock();
  readonly #api = new Startup();
  readonly #events = new EventEmitter().setMaxListeners(0);
  readonly #onServed = new Map<string | undefined, () => void>();
  readonly #member;

  constructor(state: StubState) {
    const joinTimeout = Promise.withResolvers<void>();
    if (state.isJoining) this.clock.after(JOIN_WAIT_MS, joinTimeout.resolve);
    const refusalOf = () => (state.deniesCallers ? "not-signed-in" : undefined);
    this.#member = {
      leader: state.leader === "none yet" ? 0n : 1n,
      onLeaderChange: this.#subscriber("leader"),
      availability: { onChange: this.#subscriber("availability") },
      auth: { isEnabled: state.deniesCallers === true, users: [], refusalOf, refusalUnlessRoot: refusalOf },
      awaitCatchUp: () => joinTimeout.promise,
      linearize: () => Promise.resolve(),
    };
    const handlers = METHODS.map(({ kind, descriptor }) => {
      const handle = (...args: readonly Call[]) => {
        this.#onServed.get(args.at(-1)?.client)?.();
        return kind === "unary" ? {} : new Promise(() => undefined);
      };
      return boundMethod(descriptor, { handle, isRepeatable: false });
    });
    const context = { ...apiOptions(), host: createApiHost(this.clock) };
    const { methods } = guardMethods(handlers, this.#member as unknown as Member, context);
    if (state.isStarting) this.#api.refuse("the member is starting");
    else this.#api.finish(methods);
    this.enter(state);
  }

  /** Changes the state, and notifies the listeners in the order of a real member. */
  enter({ isJoining = false, isLearner = false, leader, outage, isDiskSlow, isStale }: StubState): void {
    const member = this.#member;
    const isHung = outage === "disk-hung";
    const trouble = isHung || isDiskSlow ? { reason: "the disk is slow", isHung } : undefined;
    Object.assign(member, { isCatchingUp: isJoining, isLearner, disk: { trouble } });
    const previousLeader = member.leader;
    member.leader = leader === undefined ? 1n : 0n;
    if (member.leader !== previousLeader) this.#events.emit("leader", member.leader);
    Object.assign(member.availability, { outage: fixedAvailability(outage).outage, hasCaughtUp: !isStale });
    this.#events.emit("availability");
  }

  call({ path, headers, request, connection = `connection ${this.#onServed.size}`, signal }: StubCall): Outcome {
    const method = this.#api.methods.get(path) ?? assert.fail(path);
    const startMs = this.clock.now();
    const outcome: Outcome = { isServed: false };
    const record = (event: Partial<Outcome>) => Object.assign(outcome, event, { afterMs: this.clock.now() - startMs });
    this.#onServed.set(connection, () => record({ isServed: true }));
    const call: Call = {
      requestBytes: 0,
      client: connection,
      metadata: (name) => headers[name],
      onCancel: (listener) => signal?.addEventListener("abort", listener),
    };
    const message = create(method.input, { ...request });
    const args = method.kind === "unary" ? [message, call] : [message, undefined, call];
    new Promise((resolve) => resolve(Reflect.apply(method.handle, undefined, args))).catch((error) =>
      record({ error }),
    );
    return outcome;
  }

  /** Advances the clock from timer to timer, until no timer is left or `isDone` returns true. */
  async runTimers(isDone = () => false): Promise<void> {
    await setImmediate();
    while (this.clock.timers.size > 0 && !isDone()) {
      const nextMs = Math.min(...Array.from(this.clock.timers, ({ atMs }) => atMs));
      this.clock.pass(nextMs - this.clock.now());
      await setImmediate();
    }
  }

  #subscriber(event: string) {
    return (listener: () => void) => {
      this.#events.on(event, listener);
      return () => this.#events.off(event, listener);
    };
  }
}
