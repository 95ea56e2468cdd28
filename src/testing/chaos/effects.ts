// The faults that are aimed at apps: where each can be injected, and what it does. All of them act on processes, links
// and members, so every error that the application sees comes from the real client.
import type { SeedRun } from "../../lab/engine/index.ts";
import type { ChaosKind } from "../../lab/engine/simulation/index.ts";
import type { Point } from "../calls/call-log.ts";
import type { Connections } from "../process/connections.ts";

export type AnyKind = ChaosKind | "stop";

/** The context in which a fault is injected. */
export interface Strike extends Point {
  readonly ms: number;
  readonly run: SeedRun;
  readonly connections: Connections;
  after(ms: number, act: () => void): void;
  /** Compacts the history shortly before the fault ends, unless the kinds of `chaos` exclude that. */
  compactLate(): void;
  /** Sends SIGTERM to the app, with `ms` as its grace period. */
  stop(): void;
}

export interface Effect {
  readonly kind: AnyKind;
  readonly durationMs: { readonly from: number; readonly to: number };
  /** Whether the fault is extended beyond one of the application's TTLs, if it uses any. */
  readonly outlastsTtl?: boolean;
  /** The probability that the fault is injected once chosen. Defaults to 1. */
  readonly weight?: number;
  fits(point: Point): boolean;
  /** The report text that follows the app's name. Omitted for process faults, which are reported separately. */
  text?(call: string, duration: string): string;
  strike(context: Strike): void;
}

const SHORT = { from: 50, to: 3000 };
const LONG = { from: 3000, to: 15_000 };
/** The longest delays exceed the request timeout. */
const LATE = { from: 250, to: 12_000 };
/** Long enough for a request to be written, but shorter than the client's timeout for an unresponsive member. */
const RESET = { from: 20, to: 400 };

/** The grace period after SIGTERM, which matches Docker's default. */
export const GRACE_MS = 10_000;

const always = (): boolean => true;
const inCall = ({ phase }: Point): boolean => phase !== "tick";
const hasWire = ({ wire }: Point): boolean => wire !== undefined;
const mayBreak = ({ wire }: Point): boolean => wire?.reset !== undefined;

function pause({ run, app, ms }: Strike): void {
  run.inflict({ kind: "pause", target: app.name, ms });
}

/** Cuts an app off from the members. It still reaches the services. */
function disconnect({ run, app, ms, connections, after, compactLate }: Strike): void {
  const isBetween = (one: string, other: string): boolean => one === app.name && run.members.includes(other);
  after(
    ms,
    run.faults.cut((from, to) => isBetween(from, to) || isBetween(to, from)),
  );
  after(0, () => connections.resetAll(app));
  compactLate();
}

const disconnectionText = (_: string, duration: string): string => `can't reach the members for ${duration}`;

export const EFFECTS: readonly Effect[] = [
  {
    kind: "loss",
    durationMs: RESET,
    fits: mayBreak,
    text: (call) => `sends ${call}, but the request is lost`,
    strike({ wire, ms, after }) {
      wire?.forth.sever();
      after(ms, () => wire?.reset?.());
    },
  },
  {
    kind: "loss",
    durationMs: RESET,
    fits: mayBreak,
    text: (call) => `sends ${call}, but the response is lost`,
    strike({ wire, ms, after }) {
      wire?.back.sever();
      after(ms, () => wire?.reset?.());
    },
  },
  {
    kind: "loss",
    durationMs: { from: 200, to: 6000 },
    fits: mayBreak,
    text: (call, duration) => `loses its connection, and ${call} still arrives after ${duration}`,
    strike({ wire, ms, after }) {
      wire?.forth.delay(ms);
      after(Math.min(ms, RESET.from), () => wire?.reset?.());
    },
  },
  {
    kind: "delay",
    durationMs: LATE,
    fits: hasWire,
    text: (call, duration) => `sends ${call}, but the request is delayed by ${duration}`,
    strike: ({ wire, ms }) => wire?.forth.delay(ms),
  },
  {
    kind: "delay",
    durationMs: LATE,
    fits: hasWire,
    text: (call, duration) => `sends ${call}, but the response is delayed by ${duration}`,
    strike: ({ wire, ms }) => wire?.back.delay(ms),
  },
  {
    kind: "crash",
    durationMs: SHORT,
    fits: inCall,
    strike: ({ run, app, ms }) => run.inflict({ kind: "crash", target: app.name, ms }),
  },
  { kind: "pause", durationMs: { from: 200, to: 8000 }, fits: inCall, strike: pause },
  { kind: "outage", durationMs: LONG, outlastsTtl: true, fits: always, strike: pause },
  {
    kind: "outage",
    durationMs: LONG,
    outlastsTtl: true,
    weight: 0.3,
    fits: always,
    text: disconnectionText,
    strike: disconnect,
  },
  {
    kind: "outage",
    durationMs: LONG,
    weight: 0.2,
    fits: ({ rpc }) => rpc === "Put" || rpc === "Txn" || rpc === "DeleteRange" || rpc === "Increment",
    strike({ run, ms }) {
      for (const target of run.members.slice(1)) run.inflict({ kind: "partition", target, ms });
    },
  },
  {
    kind: "lag",
    durationMs: { from: 1000, to: 8000 },
    fits: ({ rpc, phase }) => rpc !== undefined || phase === "tick",
    strike({ run, app, ms, connections, after }) {
      const target = connections.followerFor(app);
      if (target === undefined || connections.lagging !== undefined) return;
      connections.lagging = target;
      after(ms, () => (connections.lagging = undefined));
      run.inflict({ kind: "partition", target, ms });
    },
  },
  {
    kind: "compact",
    durationMs: { from: 200, to: 750 },
    fits: ({ rpc }) => rpc === "Range" || rpc === "Watch",
    text: (call, duration) => `sends ${call}, but the request is delayed by ${duration}`,
    strike({ wire, ms, compactLate }) {
      wire?.forth.delay(ms);
      compactLate();
    },
  },
  {
    kind: "compact",
    durationMs: { from: 1500, to: 6000 },
    fits: ({ phase, call }) => phase === "tick" || call?.method === "watch",
    text: disconnectionText,
    strike: disconnect,
  },
  { kind: "stop", durationMs: { from: GRACE_MS, to: GRACE_MS }, fits: always, strike: ({ stop }) => stop() },
];
