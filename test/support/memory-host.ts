// Runs real members (src/db/member) in this process, with in-memory disks and networking, and the real clock.
//
//   await using cluster = await MemoryCluster.start({ size: 3 });
//   await using client = new Client({ endpoints: cluster.endpoints, dialer: cluster.dial });
//   cluster.at(0).crash();

import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import type { Duplex } from "node:stream";
import { type MemberAttributes, Prng } from "../../src/base/index.ts";
import { BcryptThreads } from "../../src/db/api/access/bcrypt-threads.ts";
import { type ApiHost, ApiServer, type ApiServerOptions, createApiHost } from "../../src/db/api/index.ts";
import {
  deriveClusterId,
  deriveMemberId,
  type MemberConfig,
  type MemberHost,
  type PeerListener,
  type ReplicatedMember,
  type RunningMember,
  startMember,
} from "../../src/db/member/index.ts";
import { NEWEST_VERSION } from "../../src/db/replica/index.ts";
import { SERVE_DEFAULTS } from "../../src/lab/engine/index.ts";
import { eventually } from "./eventually.ts";
import { RunClock } from "./memory/clock.ts";
import { type DiskOwner, MemberDisk } from "./memory/disk.ts";
import { MemoryNetwork } from "./memory/network.ts";
import { streamPair } from "./memory/stream-pair.ts";
import { wholeReplica } from "./whole-replica.ts";

/** Shared by all members. Idle threads outlive their member, so separate ones would pile up as the tests run. */
const hasher = new BcryptThreads();

export interface MemoryHostOptions extends Omit<ApiServerOptions, "host" | "member"> {
  readonly config?: Partial<MemberConfig>;
  /** Replaces parts of the API's host, such as its password hasher. */
  readonly apiHost?: Partial<Omit<ApiHost, "clock">>;
}

const TOKEN = "memory";

/**
 * The defaults of `keelson serve`, except for faster heartbeats. The election timeout is counted in ticks, so a stalled
 * process does not start an election.
 */
const DEFAULT_CONFIG = { ...SERVE_DEFAULTS, initialClusterToken: TOKEN, heartbeatIntervalMs: 20 };

/** Starts a single-member cluster without opening a port, and waits until the member is ready. */
export async function memberInMemory(options: MemoryHostOptions = {}): Promise<HostedMember> {
  return (await MemoryCluster.start({ ...options, size: 1 })).at(0);
}

/** Like `memberInMemory`, but the member also listens on a loopback port. */
export async function serveMember(options: MemoryHostOptions = {}): Promise<ServedMember> {
  const hosted = await memberInMemory(options);
  return Object.assign(hosted, { address: await hosted.listen() });
}

/** `address` is "127.0.0.1:port". */
export type ServedMember = HostedMember & { readonly address: string };

/** An in-memory cluster whose members are named m1, m2, and so on. */
export class MemoryCluster implements AsyncDisposable {
  readonly #options: MemoryHostOptions;
  readonly #network = new MemoryNetwork();
  readonly #members: HostedMember[];

  private constructor(size: number, options: MemoryHostOptions) {
    this.#options = options;
    const firstMembers = Array.from({ length: size }, (_, at): MemberAttributes => {
      const peerUrls = [`http://m${at + 1}:2380`];
      return { id: deriveMemberId(peerUrls, TOKEN), name: "", peerUrls, clientUrls: [] };
    });
    const clusterId = deriveClusterId(firstMembers.map(({ id }) => id));
    this.#members = firstMembers.map(({ id }, at) => this.#host(at, { clusterId, memberId: id, firstMembers }));
  }

  /** Creates a cluster without starting its members. */
  static create({ size, ...options }: MemoryHostOptions & { readonly size: number }): MemoryCluster {
    return new MemoryCluster(size, options);
  }

  /** Resolves when m1 leads, and all members are ready and use the newest cluster version. */
  static async start({ size, ...options }: MemoryHostOptions & { readonly size: number }): Promise<MemoryCluster> {
    const cluster = new MemoryCluster(size, options);
    const ready = cluster.members.map((member) => member.start());
    const first = cluster.at(0);
    const replica = wholeReplica(first.member);
    while (replica.role === "follower") replica.tick(first.clock.now()); // skips the election timeout
    await Promise.all(ready);
    replica.tick(first.clock.now()); // a leader raises the version at a tick
    await first.member.linearize();
    await eventually("the cluster has the newest version", () =>
      cluster.members.every(({ member }) => member.clusterVersion === NEWEST_VERSION),
    );
    return cluster;
  }

  get members(): readonly HostedMember[] {
    return this.#members;
  }

  get endpoints(): string[] {
    return this.#members.map(({ endpoint }) => endpoint);
  }

  /** For the client's option `dialer`. */
  readonly dial = ({ host }: { readonly host: string }): Duplex =>
    this.#members.find(({ name }) => name === host)?.dial() ?? refuse(host);

  at(index: number): HostedMember {
    return this.#members[index] ?? assert.fail(`the cluster has no member at ${index}`);
  }

  /** Resolves with the member that leads, among those that run and aren't isolated. */
  leader(): Promise<HostedMember> {
    const leads = (hosted: HostedMember): boolean => hosted.isReachable && hosted.member.leader === hosted.id;
    return eventually("a member leads", () => this.#members.find(leads) ?? false);
  }

  /** Adds a member through the leader. It isn't started. */
  async add({ isLearner }: { readonly isLearner: boolean }): Promise<HostedMember> {
    const { member } = await this.leader();
    const peerUrls = [`http://m${this.#members.length + 1}:2380`];
    const { id } = await member.cluster.add({ peerUrls, isLearner }, "cluster");
    return this.adopt(id);
  }

  /** Creates the host for a member that the test has already added to the cluster. Does not start it. */
  adopt(memberId: bigint): HostedMember {
    const hosted = this.#host(this.#members.length, { clusterId: this.at(0).clusterId, memberId, firstMembers: [] });
    this.#members.push(hosted);
    return hosted;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#members.map((member) => member[Symbol.asyncDispose]()));
  }

  #host(index: number, owner: DiskOwner): HostedMember {
    return new HostedMember(`m${index + 1}`, owner, { network: this.#network, options: this.#options });
  }
}

/** The volatile state of a member, which a crash discards. */
interface Run {
  readonly running: RunningMember;
  readonly clock: RunClock;
  readonly api: ApiServer;
  readonly streams: Set<Duplex>;
  /** Closes the storage, the peers and the ports. */
  readonly resources: DisposableStack;
}

/** An in-memory member that can be restarted. Disposing of it throws if the member has logged a fatal error. */
export class HostedMember implements AsyncDisposable {
  readonly name: string;
  readonly id: bigint;
  readonly clusterId: bigint;
  /** The messages of its log, without their fields. */
  readonly logged: string[] = [];
  readonly #disk: MemberDisk;
  readonly #network: MemoryNetwork;
  readonly #options: MemoryHostOptions;
  readonly #random: Prng;
  readonly #fatal: string[] = [];
  #lastRun: Run | undefined;
  #isRunning = false;
  #isIsolated = false;

  constructor(name: string, owner: DiskOwner, shared: { network: MemoryNetwork; options: MemoryHostOptions }) {
    this.name = name;
    this.id = owner.memberId;
    this.clusterId = owner.clusterId;
    this.#disk = new MemberDisk(owner);
    this.#network = shared.network;
    this.#options = shared.options;
    this.#random = new Prng(name);
  }

  get endpoint(): string {
    return `${this.name}:2379`;
  }

  /** The member instance from the most recent start. */
  get member(): ReplicatedMember {
    return this.#run.running.member;
  }

  /** The member's storage, which a test can open while the member is stopped. */
  get disk(): MemberDisk {
    return this.#disk;
  }

  /** The clock from the most recent start. */
  get clock(): RunClock {
    return this.#run.clock;
  }

  /** Lets a test inject peer events that the in-memory network never produces. */
  get listener(): PeerListener {
    return this.#network.listenerOf(this.id);
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  get isReachable(): boolean {
    return this.#isRunning && !this.#isIsolated;
  }

  get #run(): Run {
    return this.#lastRun ?? assert.fail(`${this.name} has never started`);
  }

  /** Starts the member, which accepts clients at once. Resolves when it is ready, or never if it stops first. */
  start(): Promise<void> {
    assert.ok(!this.#isRunning && !this.#disk.isRemoved, `${this.name} is already running, or was removed`);
    const { config, apiHost, ...apiOptions } = this.#options;
    const clock = new RunClock();
    const resources = new DisposableStack();
    const storeBytes = (): number => this.member.watchable.store.sizeBytes;
    const storage = resources.use(this.#disk.open({ clock, nonce: this.#random.uint32(), storeBytes }));
    const peers = resources.adopt(this.#network.peersOf(this.id, clock), (opened) => opened.close());
    const api = new ApiServer({ ...apiOptions, host: createApiHost(clock, { hasher, ...apiHost }) });
    const ready = Promise.withResolvers<void>();
    const running = startMember(
      { ...DEFAULT_CONFIG, name: this.name, advertiseClientUrls: [`http://${this.endpoint}`], ...config },
      { clock, random: this.#random, storage, peers, api, log: this.#log(), observer: { ready: ready.resolve } },
    );
    this.#lastRun = { running, clock, api, streams: new Set(), resources };
    this.#isRunning = true;
    void running.exited.then((reason) => (reason === "removed" ? this.stop() : this.crash()));
    return ready.promise;
  }

  /** Shuts down cleanly. */
  async stop(): Promise<void> {
    if (!this.#isRunning) return;
    this.#isRunning = false;
    const { running, resources } = this.#run;
    await running.stop();
    resources.dispose();
  }

  /** Ends the run like `kill -9`: the disk keeps what was written, and connections are closed. */
  crash(): void {
    if (!this.#isRunning) return;
    this.#isRunning = false;
    const { api, streams } = this.#run;
    this.#end();
    for (const stream of streams) stream.destroy();
    void api.close();
  }

  /** Serves a client's connection. A member that doesn't run closes it. */
  accept(stream: Duplex): void {
    if (!this.#isRunning) return void stream.destroy();
    const { api, streams } = this.#run;
    streams.add(stream);
    stream.on("close", () => streams.delete(stream));
    api.accept(stream);
  }

  /** Returns the client's end of a new connection. Throws ECONNREFUSED if the member doesn't run. */
  readonly dial = (): Duplex => {
    if (!this.#isRunning) refuse(this.name);
    const [near, far] = streamPair();
    this.accept(far);
    return near;
  };

  /** Opens a port on loopback for this run, and resolves with "127.0.0.1:port". */
  async listen(): Promise<string> {
    const server = net.createServer((socket) => this.accept(socket));
    this.#run.resources.defer(() => void server.close());
    await once(server.listen({ host: "127.0.0.1", port: 0 }), "listening");
    return `127.0.0.1:${(server.address() as net.AddressInfo).port}`;
  }

  /** Partitions the member from its peers, but not from its clients. For a follower, waits until it has no leader. */
  async isolate(): Promise<void> {
    this.#isIsolated = true;
    this.#network.isolate(this.id);
    if (this.#isRunning && this.member.leader !== this.id)
      await eventually(`${this.name} has lost its leader`, () => this.member.leader === 0n);
  }

  /** Heals the partition. If the member is running, waits until it has a leader. */
  async rejoin(): Promise<void> {
    this.#isIsolated = false;
    this.#network.rejoin(this.id);
    if (this.#isRunning) await eventually(`${this.name} has a leader`, () => this.member.leader !== 0n);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const wasRunning = this.#isRunning;
    this.#isRunning = false;
    if (wasRunning) await this.#run.api.close({ graceMs: 100 });
    if (this.#lastRun !== undefined) this.#end();
    assert.deepEqual(this.#fatal, [], `${this.name} has failed`);
  }

  #end(): void {
    const { clock, resources } = this.#run;
    clock.end();
    resources.dispose();
  }

  #log(): MemberHost["log"] {
    const write = (...line: unknown[]): void => void this.logged.push(String(line.at(-1)));
    const fatal = (...line: unknown[]): void => {
      this.#fatal.push(JSON.stringify(line));
      console.error(this.name, ...line); // the test may never reach its end
    };
    return { info: write, warn: write, error: write, fatal };
  }
}

function refuse(host: string): never {
  throw Object.assign(new Error(`connect ECONNREFUSED ${host}:2379`), { code: "ECONNREFUSED", syscall: "connect" });
}
