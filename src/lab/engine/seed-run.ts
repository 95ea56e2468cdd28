// The interface of one simulation run for its test body: the cluster, the apps, the services, and fault injection.
import type { Duplex } from "node:stream";
import type { Prng } from "../../base/index.ts";
import { Client, type ConnectionOptions } from "../../client/index.ts";
import type { TraceEvent } from "../trace/index.ts";
import { CallLabels } from "./call-labels.ts";
import { FAULT_KINDS, generateFaults, ProcessFaults, type RunFault, type RunFaultKind } from "./faults.ts";
import { currentIncarnation, type Incarnation } from "./incarnation.ts";
import { type ClusterOptions, VirtualCluster } from "./members/cluster.ts";
import { CLIENT_PORT } from "./members/config.ts";
import { VirtualNetwork } from "./network.ts";
import { PeerNetwork } from "./peers/peer-network.ts";
import { type ProcessDefinition, VirtualProcess } from "./process.ts";
import type { RemoteOptions } from "./remote-calls.ts";
import { serveObject } from "./service.ts";
import type { AppContext, Remote } from "./simulation/index.ts";
import type { VirtualSocket } from "./socket.ts";
import { VirtualTcp } from "./tcp.ts";
import type { RunTimeline } from "./timeline.ts";

export class SeedRun {
  readonly cluster: VirtualCluster;
  readonly faults: ProcessFaults;
  readonly #timeline: RunTimeline;
  readonly network: VirtualNetwork;
  readonly #processes = new Map<string, VirtualProcess>();
  readonly peers: PeerNetwork;

  constructor(timeline: RunTimeline, options: ClusterOptions, skippedFaults: ReadonlySet<number>) {
    this.#timeline = timeline;
    this.network = new VirtualNetwork(timeline);
    this.faults = new ProcessFaults(this.network, this.#processes, skippedFaults);
    this.peers = new PeerNetwork(new VirtualTcp(this.network));
    this.cluster = new VirtualCluster(this.peers, (definition) => this.spawn(definition), options);
  }

  get members(): readonly string[] {
    return this.cluster.names;
  }

  get leader(): string | undefined {
    return this.cluster.leader;
  }

  /** All processes, in creation order. */
  get processes(): readonly VirtualProcess[] {
    return [...this.#processes.values()];
  }

  /** The true virtual time, which no fault changes. */
  get nowMs(): number {
    return this.#timeline.queue.now;
  }

  /** Returns a new random generator derived from the seed. The same stream name gives the same sequence. */
  random(stream: string): Prng {
    return this.#timeline.random(`body/${stream}`);
  }

  fail(error: unknown): void {
    this.#timeline.fail(error);
  }

  /** See RunTimeline.emit. */
  emit(make: (at: number) => TraceEvent): void {
    this.#timeline.emit(make);
  }

  spawn(definition: ProcessDefinition): VirtualProcess {
    const { name, kind } = definition;
    const other = this.#processes.get(name);
    if (other !== undefined)
      throw new RangeError(`cannot add the ${kind} ${name}: the ${other.kind} ${name} has that name`);
    const created = new VirtualProcess(this.#timeline, definition);
    this.#processes.set(name, created);
    return created;
  }

  app(name: string, main: (context: AppContext) => unknown): VirtualProcess {
    const start = async (): Promise<unknown> => main({ client: this.client(), name });
    return this.spawn({
      name,
      kind: "app",
      boot: (incarnation) => void start().catch((error) => incarnation.fail(error)),
    });
  }

  service<Fake extends object>(name: string, fake: Fake, options?: RemoteOptions): Remote<Fake> {
    return serveObject(this.network, this.spawn({ name, kind: "service" }).incarnation, fake, options);
  }

  /**
   * Creates a client for the calling process. By default, its endpoints are all members in a random order. `opened` is
   * called with each socket that the client opens.
   */
  client(options: Partial<ConnectionOptions> = {}, opened?: (socket: Duplex) => void): Client {
    const incarnation = this.#requireIncarnation("client");
    return new Client({
      endpoints: incarnation.random.shuffle(this.members).map((name) => this.cluster.member(name).endpoint),
      holderName: incarnation.name,
      ...options,
      dialer: ({ host }) => {
        const socket = this.connect(incarnation, host);
        opened?.(socket);
        return socket;
      },
    });
  }

  /** Opens a connection to the client port of a member. */
  connect(incarnation: Incarnation, host: string, firewall?: "refuses"): VirtualSocket {
    const calls = new CallLabels();
    return this.peers.tcp.connect(incarnation, {
      host,
      port: CLIENT_PORT,
      firewall,
      labels: (sender, bytes) => [calls.labelOf(sender, bytes)],
    });
  }

  sleep(ms: number): Promise<void> {
    const incarnation = this.#requireIncarnation("sleep");
    return new Promise((resolve) => incarnation.after(ms, resolve));
  }

  chaos(ms: number, kinds: readonly RunFaultKind[] = FAULT_KINDS): Promise<void> {
    const ended = this.sleep(ms);
    const apps = this.processes.filter(({ kind }) => kind === "app").map(({ name }) => name);
    const random = this.#timeline.random(`chaos/${this.faults.scheduled}`);
    for (const { fault, inMs } of generateFaults(random, { ms, kinds, apps, members: this.members }))
      this.schedule(fault, inMs);
    return ended;
  }

  /** Schedules a fault that shrinking may omit. */
  schedule(fault: RunFault, inMs: number): void {
    this.faults.schedule(fault, inMs);
  }

  inflict(fault: RunFault): void {
    this.faults.inject(fault);
  }

  /** Kills every process. */
  end(): Promise<void> {
    for (const { incarnation } of this.processes) incarnation.kill();
    return this.peers.releaseParsers();
  }

  #requireIncarnation(method: string): Incarnation {
    const incarnation = currentIncarnation();
    if (incarnation === undefined) throw new Error(`sim.${method} was called outside its simulation`);
    return incarnation;
  }
}
