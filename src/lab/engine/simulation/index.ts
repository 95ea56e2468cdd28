// The types that `keelson/testing` publishes. They have an index of their own, so that the published declarations
// refer to nothing else of the engine.
import type { Client } from "../../../client/index.ts";

export interface SimulationOptions {
  /** The number of seeds, each with other faults and timings. Default: 20. */
  readonly seeds?: number | undefined;
  /** Default: 1. */
  readonly firstSeed?: number | undefined;
  /** A seed fails if its body takes more virtual time. Default: one hour. */
  readonly limitMs?: number | undefined;
  /** Called after each seed that passes. */
  readonly onSeed?: ((passed: PassedSeed) => void) | undefined;
}

export interface PassedSeed {
  readonly seed: number;
  /** Equal for equal runs. It covers the traffic of clients and services, and the time of every message. */
  readonly hash: string;
  readonly virtualMs: number;
}

/** What the seeds of a test that passed have covered. */
export interface SimulationResult {
  readonly seeds: number;
  /** The calls of apps that no fault was aimed at in any seed, such as "put at worker.ts:18". */
  readonly sitesWithoutFaults: readonly string[];
}

/** A cluster of three members, and the programs beside it, in virtual time. */
export interface Simulation {
  /**
   * Starts a process with its own client, timers and clock. After a crash, `main` runs again. If it throws or rejects,
   * the seed fails. Apps must share state only through the cluster and through services.
   */
  app(name: string, main: (context: AppContext) => unknown, options?: AppOptions): void;
  /**
   * Makes an object reachable over the network, such as a fake of another database. Arguments and results are copied by
   * `structuredClone`, so instances lose their class, except Buffers and thrown errors. An assertion that fails in the
   * fake fails the seed. A method `fetch(request)` answers the global `fetch` for the host `name`.
   */
  service<Fake extends object>(name: string, fake: Fake, options?: ServiceOptions): Remote<Fake>;
  /** A new client of the caller. No fault affects the body of the simulation itself. */
  client(): Client;
  sleep(ms: number): Promise<void>;
  /**
   * Lets `ms` pass, with faults of the members and of the apps added so far. All have ended when it resolves, which the
   * body must await. It takes longer if an "outage" has to outlast a TTL that doesn't fit into `ms`.
   */
  chaos(ms: number, kinds?: readonly FaultKind[]): Promise<void>;
  /** Starts a fault now. Shrinking never leaves it out. */
  inflict(fault: Fault): void;
  /** The names of the members. */
  readonly members: readonly string[];
  /** The running member that leads the newest term, which may be paused or isolated. Undefined: none does. */
  readonly leader: string | undefined;
}

/** A simulation with entry files, and with faults at calls. */
export interface ExtendedSimulation extends Simulation {
  /**
   * See `Simulation.app`.
   *
   * `main` may be the path or URL of an entry file. If its default export is a function, that is called like `main`.
   * Each life gets its own copy of the file, and of the modules that it or `main` imports.
   */
  app(name: string, main: ((context: AppContext) => unknown) | string | URL, options?: AppOptions): void;
  /** See `Simulation.chaos`. */
  chaos(ms: number, kinds?: readonly ChaosKind[]): Promise<void>;
}

/**
 * The simulation that a body receives. The other two stay narrower, because programs implement them in their wrappers.
 */
export interface CompleteSimulation extends ExtendedSimulation {
  /**
   * See `Simulation.chaos`. Without `kinds`, only apps that handle SIGTERM are stopped. The grace period is 10 s, or
   * half of `ms` if that is less.
   */
  chaos(ms: number, kinds?: readonly (ChaosKind | "stop")[]): Promise<void>;
  /** See `Simulation.inflict`. */
  inflict(fault: Fault | Stop): void;
}

export interface AppOptions {
  /**
   * A supervisor restarts the app after `process.exit`, and after an uncaught error of a call, such as an RpcError.
   * Other errors still fail the seed. Default: false.
   */
  readonly restart?: boolean | undefined;
  /** Variables that this app sees in `process.env`, beside those of the test. */
  readonly env?: Readonly<Record<string, string>> | undefined;
}

export interface ServiceOptions {
  /**
   * The calls of apps may overtake each other, and time out after 10 s. During `chaos` they may fail before or after
   * their effect. An AbortSignal in the last argument ends the wait. Default: false.
   */
  readonly unreliable?: boolean | undefined;
}

export interface AppContext {
  readonly client: Client;
  readonly name: string;
}

/** The methods of `Fake`, made asynchronous. */
export type Remote<Fake> = {
  readonly [Name in keyof Fake as Fake[Name] extends (...args: never[]) => unknown
    ? Extract<Name, string>
    : never]: Fake[Name] extends (...args: infer Args) => infer Result
    ? (...args: Args) => Promise<Awaited<Result>>
    : never;
};

/**
 * - "pause": the process is suspended, and its connections stay open.
 * - "crash": it is killed, and restarts afterwards. A member may also lose its unsynced writes.
 * - "isolate": its packets are held in both directions.
 * - "clock": its `Date` is wrong.
 */
export type FaultKind = "pause" | "crash" | "isolate" | "clock";

/**
 * The further kinds are aimed at the calls of apps.
 *
 * - "loss": a connection breaks. The request is lost, or the response, or the request arrives afterwards.
 * - "delay": a request or a response is late.
 * - "outage": an app is paused or disconnected for longer than its TTL, or the members lose their quorum.
 * - "lag": a member falls behind, and serves the serializable reads.
 * - "compact": the history is compacted.
 */
export type ChaosKind = FaultKind | "loss" | "delay" | "outage" | "lag" | "compact";

export interface Fault {
  readonly kind: FaultKind;
  /** The name of an app, a member or a service. Services can't crash. */
  readonly target: string;
  /** The duration. A clock is also ahead by this much, or behind if it is negative. */
  readonly ms: number;
}

/** An app gets SIGTERM, as in a deployment. It starts again after its exit, also without the option `restart`. */
export interface Stop {
  readonly kind: "stop";
  /** The name of an app. */
  readonly target: string;
  /** The grace period. An app that hasn't called `process.exit` by then is killed. */
  readonly ms: number;
}
