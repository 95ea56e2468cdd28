// One simulated server process. It runs the production startup code, transport, member and gRPC services, and replaces
// only the clock, the sockets and the files. server/member-server.ts is its production counterpart.

import { inspect } from "node:util";
import { isSystemError, stackOf } from "../../../base/index.ts";
import type { FileSystem } from "../../../db/adapters/files/index.ts";
import type { ClusterSecret } from "../../../db/adapters/peers/index.ts";
import { type ApiHost, apiOptions, createApiHost, GrpcServer, type GrpcServerOptions } from "../../../db/api/index.ts";
import {
  type EventLog,
  type ExitReason,
  type MemberHost,
  type ReplicatedMember,
  startMember,
} from "../../../db/member/index.ts";
import { CorruptionError, StorageError } from "../../../db/wal/index.ts";
import {
  DirectoryChangedError,
  type OpenedMember,
  openMember,
  runAndRejoin,
  ServerConfigError,
  type StartEvents,
} from "../../../server/start/index.ts";
import type { FreeSpaceCycle } from "../../simulator/index.ts";
import { RuleBroken } from "../../simulator/index.ts";
import { type DiskTiming, type FileChange, mountFiles, mountStorage, withFaultyRelease } from "../disk/mount.ts";
import type { VirtualFiles } from "../disk/virtual-files.ts";
import type { Incarnation } from "../incarnation.ts";
import { type PeerNetwork, runtimeOn } from "../peers/peer-network.ts";
import type { TransportJudge } from "../peers/transport-judge.ts";
import { CLIENT_PORT, DATA_LAYOUT, type VirtualConfig } from "./config.ts";
import { virtualHasher } from "./hasher.ts";
import { type LocalCall, putLocally, readLocally } from "./local-calls.ts";

export type ApiSettings = Pick<
  GrpcServerOptions,
  "limits" | "streamsMax" | "clientMemory" | "handshakeMsMax" | "accessed"
>;

export interface ServerOptions {
  readonly config: VirtualConfig;
  /** If undefined, the server opens no client port. */
  readonly api: ApiSettings | undefined;
  readonly secret: ClusterSecret | undefined;
  readonly disk: VirtualFiles;
  readonly pace: DiskTiming;
  /** The free space that the storage engines report. By default, they report none. */
  readonly freeSpace?: FreeSpaceCycle | undefined;
  readonly peers: PeerNetwork;
  readonly transportJudge: Pick<TransportJudge, "watch"> | undefined;
  /** See withFaultyRelease. */
  readonly isFaultyRelease?: boolean;
  /** Whether a fault has corrupted the server's files, so that a CorruptionError at startup is expected. */
  readonly isDamaged?: boolean;
  readonly probe?: ServerProbe;
}

/** Hooks with which a simulated system observes a server and times its faults. */
export interface ServerProbe extends StartEvents {
  /** See mountFiles. */
  changedFile?(change: FileChange): void;
  /** Called when the process rejoins as a new member, because its previous member was removed or must be replaced. */
  rejoins?(): void;
  /** Called before the member starts. Returns `host`, wrapped with observers. */
  instrument?(host: MemberHost, opened: OpenedMember): MemberHost;
}

export interface StartedMember {
  readonly replicated: ReplicatedMember;
  readonly peers: OpenedMember["peers"];
  readonly sinceMs: number;
  /** Whether the cluster has a leader and has registered this member since its latest start. */
  isReady: boolean;
}

/** The reason for a process exit. A ServerConfigError means that the server refused to start. */
export type ServerExit = ExitReason | "stopped" | "full disk" | "faulty release" | ServerConfigError;

export class VirtualServer {
  readonly incarnation: Incarnation;
  readonly config: VirtualConfig;
  readonly #options: ServerOptions;
  readonly #files: FileSystem;
  readonly #log: EventLog;
  readonly #apiHost: ApiHost;
  readonly #stopRequest = Promise.withResolvers<"stopped">();
  #member: StartedMember | undefined;
  #closeClientPort: (() => void) | undefined;

  constructor(incarnation: Incarnation, options: ServerOptions) {
    this.incarnation = incarnation;
    this.config = options.config;
    this.#options = options;
    this.#files = mountFiles(options.disk, incarnation, options.probe?.changedFile);
    this.#log = this.#openLog();
    this.#apiHost = createApiHost(incarnation, {
      hasher: virtualHasher(incarnation),
      randomBytes: (length) => incarnation.fillRandom(new Uint8Array(length)),
    });
  }

  /** Undefined before the member has started and after it has stopped. */
  get member(): StartedMember | undefined {
    return this.incarnation.isDead ? undefined : this.#member;
  }

  /**
   * Runs the server. Must be called within the incarnation, and `exit` must kill the process. Expected startup errors
   * are passed to `exit`; any other error fails the run.
   */
  run(exit: (why: ServerExit) => void): void {
    const { incarnation } = this;
    let starts = 0;
    const runMember = (sawLeader: () => void): Promise<ExitReason | "stopped"> => {
      if (starts++ > 0) this.#options.probe?.rejoins?.();
      return this.#runMember(sawLeader);
    };
    runAndRejoin(this.config, { files: this.#files, log: this.#log }, runMember).then(
      (why) => incarnation.nextTurn(() => exit(why)),
      (error) => {
        if (isSystemError(error) && error.code === "ENOSPC") return incarnation.nextTurn(() => exit("full disk"));
        if (error instanceof StorageError && this.#options.isFaultyRelease)
          return incarnation.nextTurn(() => exit("faulty release"));
        const isExpected = error instanceof CorruptionError && this.#options.isDamaged === true;
        const refusal = isExpected ? new ServerConfigError(error.message, { cause: error }) : error;
        if (!(refusal instanceof ServerConfigError)) return incarnation.fail(error);
        this.#log.error(refusal.message);
        incarnation.nextTurn(() => exit(refusal));
      },
    );
  }

  /** Sends a client's put to the running member, and reports whether the member has acknowledged it. */
  put(key: string, done: (isAcknowledged: boolean) => void): void {
    this.#send(putLocally, key, done);
  }

  /** Like `put`, for a serializable read. */
  read(key: string, done: (isServed: boolean) => void): void {
    this.#send(readLocally, key, done);
  }

  #send(call: LocalCall, key: string, done: (isServed: boolean) => void): void {
    const { incarnation, member } = this;
    if (member === undefined) return;
    const send = (): Promise<void> => call(member.replicated, this.#apiHost, key).then(done);
    incarnation.deliver(() => void send().catch((error) => incarnation.fail(error)));
  }

  /** Sends SIGTERM. */
  stop(): void {
    this.incarnation.nextTurn(() => this.#stopRequest.resolve("stopped"));
  }

  async #runMember(sawLeader: () => void): Promise<ExitReason | "stopped"> {
    const resources = new AsyncDisposableStack();
    const opening = this.#open(resources).catch(async (error: unknown) => {
      if (error instanceof DirectoryChangedError) await resources.disposeAsync(); // startup will be retried
      throw error;
    });
    const opened = await Promise.race([opening, this.#stopRequest.promise]);
    if (opened === "stopped") return opened;
    const host = this.#memberHost(opened, sawLeader);
    const running = startMember(this.config, this.#options.probe?.instrument?.(host, opened) ?? host);
    const why = await Promise.race([this.#stopRequest.promise, running.exited]);
    if (why === "failed" || this.incarnation.isDead) return why;
    this.#closeClientPort?.();
    await running.stop();
    await resources.disposeAsync();
    this.#member = undefined;
    return why;
  }

  #open(resources: AsyncDisposableStack): Promise<OpenedMember> {
    const { incarnation } = this;
    const { disk, pace, freeSpace, peers, secret, isFaultyRelease, probe = {} } = this.#options;
    const storeBytes = (): number => this.#member?.replicated.watchable.store.sizeBytes ?? 0;
    disk.makeDirectory(DATA_LAYOUT.wal); // a real server creates this directory for its lock files
    const adapters = mountStorage(disk, incarnation, {
      scheduler: this.#apiHost.scheduler,
      pace,
      storeBytes,
      freeSpace,
    });
    return openMember(this.config, {
      runtime: runtimeOn(incarnation),
      access: { sockets: peers.socketsOn(incarnation), secret: () => secret },
      resolve: async (name) => [name],
      files: this.#files,
      adapters: isFaultyRelease ? withFaultyRelease(adapters) : adapters,
      log: this.#log,
      events: probe,
      resources,
    });
  }

  #memberHost({ identity, peers, data }: OpenedMember, sawLeader: () => void): MemberHost {
    const { incarnation } = this;
    const api = this.#options.api && this.#openClientPort(this.#options.api);
    return {
      clock: incarnation,
      random: incarnation.random,
      storage: data.storage,
      peers: this.#options.transportJudge?.watch(peers, incarnation, identity) ?? peers,
      api: {
        serve: (served) => {
          this.#member = { replicated: served, peers, sinceMs: incarnation.now(), isReady: false };
          api?.serve(served);
        },
        close: async () => await api?.close(),
      },
      log: this.#log,
      observer: {
        leaderChanged(leader) {
          if (leader !== 0n) sawLeader();
        },
        ready: () => {
          if (this.#member !== undefined) this.#member.isReady = true;
        },
      },
      explain(error) {
        // The member has caught a violation that a probe threw, so report it here.
        if (error instanceof RuleBroken) incarnation.fail(error);
        return stackOf(error);
      },
    };
  }

  #openClientPort(settings: ApiSettings): GrpcServer {
    const { incarnation } = this;
    const { electionTimeoutMs, requestBytesMax } = this.config;
    const api = new GrpcServer({
      ...settings,
      limits: apiOptions({ electionTimeoutMs, requestBytesMax, ...settings.limits }),
      host: this.#apiHost,
      observer: { failed: (error) => incarnation.fail(error) },
    });
    this.#closeClientPort = this.#options.peers.tcp.listen(incarnation, CLIENT_PORT, (socket) => api.accept(socket));
    return api;
  }

  /** Creates a logger that writes to the trace. A fatal message fails the run. */
  #openLog(): EventLog {
    const { incarnation } = this;
    const { name: replica } = incarnation;
    const { timeline } = this.#options.peers.tcp.network;
    const write = (...line: unknown[]): void => {
      if (incarnation.isDead) return;
      timeline.emit((at) => {
        const { event: _, ...fields } = line.length === 1 ? {} : Object(line[0]); // as on a console
        const details = Object.keys(fields).length === 0 ? "" : ` ${inspect(fields, { breakLength: Infinity })}`;
        const text = `${line.at(-1)}${details}`;
        return { type: "replica-output", at, replica, stream: "stderr", text };
      });
    };
    const fatal = (...line: unknown[]): void =>
      incarnation.fail(new Error(`the member ${replica} has failed: ${Object(line[0]).error ?? line.at(-1)}`));
    return { info: write, warn: write, error: write, fatal };
  }
}
