// The faults that are aimed at apps: where each can be injected, and what it does. All of them act on processes, links
// and members, so every error that the application sees comes from the real client.
import type { SeedRun } from "../../lab/engine/index.ts";
import type { ChaosKind } from "../../lab/engine/simulation/index.ts";
import type { InjectionPoint } from "../calls/call-log.ts";
import type { Connections } from "../process/connections.ts";

export type AnyKind = ChaosKind | "stop";

/** The context in which a fault is injected. */
export interface InjectionContext extends InjectionPoint {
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
  appliesTo(point: InjectionPoint): boolean;
  /** The report text that follows the app's name. Omitted for process faults, which are reported separately. */
  text?(call: string, duration: string): string;
  inject(context: InjectionContext): void;
}

const SHORT_MS = { from: 50, to: 3000 };
const LONG_MS = { from: 3000, to: 15_000 };
/** The longest delays exceed the request timeout. */
const DELAY_MS = { from: 250, to: 12_000 };
/** Long enough for a request to be written, but shorter than the client's timeout for an unresponsive member. */
const RESET_MS = { from: 20, to: 400 };

/** The grace period after SIGTERM, which matches Docker's default. */
export const GRACE_MS = 10_000;

const always = (): boolean => true;
const inCall = ({ phase }: InjectionPoint): boolean => phase !== "tick";
const hasWire = ({ wire }: InjectionPoint): boolean => wire !== undefined;
const canReset = ({ wire }: InjectionPoint): boolean => wire?.reset !== undefined;

function pause({ run, app, ms }: InjectionContext): void {
  run.inflict({ kind: "pause", target: app.name, ms });
}

/** Cuts an app off from the members. It still reaches the services. */
function disconnect({ run, app, ms, connections, after, compactLate }: InjectionContext): void {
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
    durationMs: RESET_MS,
    appliesTo: canReset,
    text: (call) => `sends ${call}, but the request is lost`,
    inject({ wire, ms, after }) {
      wire?.toServer.sever();
      after(ms, () => wire?.reset?.());
    },
  },
  {
    kind: "loss",
    durationMs: RESET_MS,
    appliesTo: canReset,
    text: (call) => `sends ${call}, but the response is lost`,
    inject({ wire, ms, after }) {
      wire?.toClient.sever();
      after(ms, () => wire?.reset?.());
    },
  },
  {
    kind: "loss",
    durationMs: { from: 200, to: 6000 },
    appliesTo: canReset,
    text: (call, duration) => `loses its connection, and ${call} still arrives after ${duration}`,
    inject({ wire, ms, after }) {
      wire?.toServer.delay(ms);
      after(Math.min(ms, RESET_MS.from), () => wire?.reset?.());
    },
  },
  {
    kind: "delay",
    durationMs: DELAY_MS,
    appliesTo: hasWire,
    text: (call, duration) => `sends ${call}, but the request is delayed by ${duration}`,
    inject: ({ wire, ms }) => wire?.toServer.delay(ms),
  },
  {
    kind: "delay",
    durationMs: DELAY_MS,
    appliesTo: hasWire,
    text: (call, duration) => `sends ${call}, but the response is delayed by ${duration}`,
    inject: ({ wire, ms }) => wire?.toClient.delay(ms),
  },
  {
    kind: "crash",
    durationMs: SHORT_MS,
    appliesTo: inCall,
    inject: ({ run, app, ms }) => run.inflict({ kind: "crash", target: app.name, ms }),
  },
  { kind: "pause", durationMs: { from: 200, to: 8000 }, appliesTo: inCall, inject: pause },
  { kind: "outage", durationMs: LONG_MS, outlastsTtl: true, appliesTo: always, inject: pause },
  {
    kind: "outage",
    durationMs: LONG_MS,
    outlastsTtl: true,
    weight: 0.3,
    appliesTo: always,
    text: disconnectionText,
    inject: disconnect,
  },
  {
    kind: "outage",
    durationMs: LONG_MS,
    weight: 0.2,
    appliesTo: ({ rpc }) => rpc === "Put" || rpc === "Txn" || rpc === "DeleteRange" || rpc === "Increment",
    inject({ run, ms }) {
      for (const target of run.members.slice(1)) run.inflict({ kind: "partition", target, ms });
    },
  },
  {
    kind: "lag",
    durationMs: { from: 1000, to: 8000 },
    appliesTo: ({ rpc, phase }) => rpc !== undefined || phase === "tick",
    inject({ run, app, ms, connections, after }) {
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
    appliesTo: ({ rpc }) => rpc === "Range" || rpc === "Watch",
    text: (call, duration) => `sends ${call}, but the request is delayed by ${duration}`,
    inject({ wire, ms, compactLate }) {
      wire?.toServer.delay(ms);
      compactLate();
    },
  },
  {
    kind: "compact",
    durationMs: { from: 1500, to: 6000 },
    appliesTo: ({ phase, call }) => phase === "tick" || call?.method === "watch",
    text: disconnectionText,
    inject: disconnect,
  },
  { kind: "stop", durationMs: { from: GRACE_MS, to: GRACE_MS }, appliesTo: always, inject: ({ stop }) => stop() },
];
