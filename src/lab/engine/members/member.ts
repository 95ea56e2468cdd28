// A member of a simulated cluster. It owns the member's disk, and restarts the server process like a supervisor.
import type { MemberId } from "../../../base/index.ts";
import type { MemberConfig, MemberHost, ReplicatedMember } from "../../../db/member/index.ts";
import { readIdentity } from "../../../server/start/index.ts";
import type { DiskTiming } from "../disk/mount.ts";
import { VirtualFiles } from "../disk/virtual-files.ts";
import type { Incarnation } from "../incarnation.ts";
import { peerUrlOf } from "../peers/peer-network.ts";
import type { ProcessDefinition, VirtualProcess } from "../process.ts";
import { CLIENT_PORT, DATA_LAYOUT, type InitialCluster, virtualConfig } from "./config.ts";
import { type ServerExit, type ServerOptions, VirtualServer } from "./server.ts";
import type { StateTracer } from "./state-tracer.ts";

/** The parts that the members of a cluster share. */
export interface MemberContext
  extends Pick<ServerOptions, "peers" | "transportJudge" | "secret" | "api" | "freeSpace"> {
  readonly spawn: (definition: ProcessDefinition) => VirtualProcess;
  readonly config: Partial<MemberConfig> | undefined;
  /** Undefined if no trace is recorded. */
  readonly tracer: StateTracer | undefined;
}

interface MemberDefinition {
  readonly name: string;
  /** The member ID that the server is expected to determine at startup. */
  readonly id: MemberId;
  readonly initialCluster: InitialCluster;
}

const SYNC_MS_MIN = 0.3;
const SYNC_JITTER_MS = 2;
const SLOW_SYNC = { chance: 0.02, jitterMs: 50 };
const DISK_TIMING: DiskTiming = {
  randomSyncMs: (random) =>
    SYNC_MS_MIN + random.float() * (random.chance(SLOW_SYNC.chance) ? SLOW_SYNC.jitterMs : SYNC_JITTER_MS),
  flushMs: 250,
  openingMsMax: 2,
};
/** The pause before a member that could not join is started again. */
const RESTART_MS = 250;

export class VirtualMember {
  readonly name: string;
  readonly id: MemberId;
  readonly endpoint: string;
  readonly peerUrl: string;
  readonly #initialCluster: InitialCluster;
  readonly #context: MemberContext;
  readonly #disk = new VirtualFiles();
  readonly #process: VirtualProcess;
  /** Undefined while no process runs. */
  #server: VirtualServer | undefined;
  #hasExitedAsRemoved = false;
  /** Ends the downtime after `stop`. */
  #restart: (() => void) | undefined;

  /** The server starts asynchronously. */
  constructor({ name, id, initialCluster }: MemberDefinition, context: MemberContext) {
    this.name = name;
    this.id = id;
    this.endpoint = `${name}:${CLIENT_PORT}`;
    this.peerUrl = peerUrlOf(name);
    this.#initialCluster = initialCluster;
    this.#context = context;
    this.#process = context.spawn({
      name,
      kind: "member",
      boot: (incarnation) => this.#boot(incarnation),
      damage: (random) => this.#disk.crash(random),
    });
  }

  /** A member that is paused, or still starting, is running. */
  get isRunning(): boolean {
    return this.#server !== undefined;
  }

  /** Whether the cluster has a leader and has registered this member since its latest start. */
  get isReady(): boolean {
    return this.#server?.member?.isReady === true;
  }

  /** Whether the member has learned of its removal. */
  get isRemoved(): boolean {
    return this.#hasExitedAsRemoved || readIdentity(DATA_LAYOUT.identity, this.#disk)?.removed === true;
  }

  /** The running member, for inspection only: its methods would execute in the caller's simulated process. */
  get running(): ReplicatedMember | undefined {
    return this.#server?.member?.replicated;
  }

  /** Shuts down gracefully, and stays down until `start`. Resolves when the process has exited or crashed. */
  async stop(): Promise<void> {
    const server = this.#server;
    if (server === undefined) return this.#stayDown();
    server.stop();
    await new Promise<void>((resolve) => {
      server.incarnation.onDeath(() => {
        this.#stayDown();
        this.#after(0, resolve); // does not fire if the run has ended
      });
    });
  }

  /** Restarts a member that has stopped, as soon as no fault keeps it down. */
  start(): void {
    const restart = this.#restart;
    if (restart === undefined) throw new Error(`cannot start ${this.name}: it hasn't stopped`);
    this.#restart = undefined;
    restart();
  }

  /** Kills the member permanently. */
  retire(): void {
    this.#process.holdDown("retired");
  }

  #boot(incarnation: Incarnation): void {
    const server = new VirtualServer(incarnation, {
      ...this.#context,
      config: virtualConfig(this.name, this.#initialCluster, this.#context.config),
      disk: this.#disk,
      pace: DISK_TIMING,
      probe: { instrument: (host) => this.#withTracing(host) },
    });
    this.#server = server;
    incarnation.onDeath(() => {
      this.#server = undefined;
    });
    server.run((why) => this.#onExit(incarnation, why));
  }

  /**
   * Handles a server exit. A startup error is expected only if the member was removed, or if it is joining and no
   * reachable peer knows yet that it was added.
   */
  #onExit(incarnation: Incarnation, why: ServerExit): void {
    this.#hasExitedAsRemoved ||= why === "removed";
    const isJoining = this.#initialCluster.state === "existing" && !this.#disk.exists(DATA_LAYOUT.identity);
    if (typeof why === "string" || this.isRemoved) this.#stayDown();
    else if (isJoining) this.#after(RESTART_MS, this.#process.holdDown("cannot join yet"));
    else incarnation.fail(why);
  }

  #stayDown(): void {
    if (this.#restart !== undefined) return;
    // Set before the kill, which calls this again for each pending `stop`.
    this.#restart = () => restart();
    const restart = this.#process.holdDown("stopped");
  }

  #withTracing(host: MemberHost): MemberHost {
    const { tracer } = this.#context;
    if (tracer === undefined) return host;
    const turnEnded = (): void => {
      if (this.running !== undefined) tracer.observe(this.name, this.running.replica);
    };
    return { ...host, observer: { ...host.observer, turnEnded } };
  }

  #after(ms: number, act: () => void): void {
    this.#context.peers.tcp.network.timeline.queue.after(ms, act);
  }
}
