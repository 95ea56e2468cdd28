// Connects the application's clients to the simulated members, regardless of their configured endpoints.
import type { Prng } from "../../base/index.ts";
import type { Environment } from "../../client/internal/index.ts";
import { currentIncarnation, type Incarnation, type SeedRun, VirtualSocket } from "../../lab/engine/index.ts";
import type { CallLog } from "../calls/call-log.ts";

export class Connections implements Environment {
  /** The member that is cut off from its peers by the fault "lag". */
  lagging: string | undefined;
  readonly #run: SeedRun;
  readonly #log: CallLog;
  readonly #random: Prng;
  readonly #sockets = new Set<VirtualSocket>();
  /** The apps that are reading from the lagging member. The other members refuse connections from these apps. */
  readonly #staleReaders = new Set<Incarnation>();

  constructor(run: SeedRun, log: CallLog) {
    this.#run = run;
    this.#log = log;
    this.#random = run.random("stale reads");
  }

  redirection(): ReturnType<Environment["redirection"]> {
    const caller = currentIncarnation();
    if (caller === undefined) return undefined;
    const { members, cluster } = this.#run;
    return {
      endpoints: caller.random.shuffle(members).map((name) => cluster.member(name).endpoint),
      holderName: caller.name,
      dialer: ({ host }) => this.#connect(caller, host),
    };
  }

  sending(socket: unknown, path: string): void {
    if (!(socket instanceof VirtualSocket) || socket.peer === undefined) return;
    const wire = { toServer: socket.outbound, toClient: socket.peer.outbound, reset: () => reset(socket) };
    this.#log.sending(wire, path.slice(path.lastIndexOf("/") + 1));
  }

  /**
   * Chooses the follower that will lag. If the application uses serializable reads, this prefers a member that the app
   * is not connected to, so that a failover returns older data. Otherwise it prefers the app's own member.
   */
  followerFor(app: Incarnation): string | undefined {
    const followers = this.#run.members.filter((name) => name !== this.#run.leader);
    return followers.find((name) => this.#isConnectedTo(app, name) !== this.#log.hasSerializableReads) ?? followers[0];
  }

  resetAll(app: Incarnation): void {
    for (const socket of this.#socketsOf(app)) reset(socket);
  }

  /**
   * While a member lags, makes an app fail over to it for half of its serializable reads, and away from it afterwards.
   */
  async readStale<Result>(caller: Incarnation, read: () => Promise<Result>): Promise<Result> {
    const { lagging } = this;
    if (lagging === undefined || caller.kind !== "app" || this.#staleReaders.has(caller)) return await read();
    if (this.#isConnectedTo(caller, lagging) || this.#random.chance(0.5)) return await read();
    this.#staleReaders.add(caller);
    this.resetAll(caller);
    try {
      return await read();
    } finally {
      this.#staleReaders.delete(caller);
      if (this.lagging !== undefined) this.resetAll(caller);
      await new Promise<void>((resolve) => caller.nextTurn(resolve)); // lets the client notice
    }
  }

  #connect(caller: Incarnation, host: string): VirtualSocket {
    const isSteered = this.lagging !== undefined && caller.kind === "app";
    const isRefused = isSteered && this.#staleReaders.has(caller) !== (host === this.lagging);
    const socket = this.#run.connect(caller, host, isRefused ? "refuses" : undefined);
    this.#sockets.add(socket);
    socket.onRelease(() => this.#sockets.delete(socket));
    return socket;
  }

  #isConnectedTo(app: Incarnation, member: string): boolean {
    return this.#socketsOf(app).some(({ remoteAddress }) => remoteAddress === member);
  }

  #socketsOf(app: Incarnation): VirtualSocket[] {
    return [...this.#sockets].filter(({ incarnation }) => incarnation === app);
  }
}

/** A proxy passes on what it has received, and closes its other side a moment later. */
const PROXY_CLOSES_MS = 100;

function reset(socket: VirtualSocket): void {
  const closesMs = Math.max(0, socket.outbound.busyForMs) + PROXY_CLOSES_MS;
  const { peer } = socket;
  socket.outbound.sever();
  socket.reset("read", "ECONNRESET");
  peer?.incarnation.after(closesMs, () => peer.reset("read", "ECONNRESET"));
}
