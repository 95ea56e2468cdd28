// Runs replicas as real processes. The host passes datagrams between their channels and the world (the simulated
// clients and network, which perform no I/O), and executes the effects that the world requests.
import { isUtf8 } from "node:buffer";
import { mkdirSync, readdirSync } from "node:fs";
import path from "node:path";
import { Prng } from "../../../base/index.ts";
import type { RunEvent, TraceEvent, VerdictEvent } from "../../../lab/trace/index.ts";
import type { LogRole } from "../../log/index.ts";
import { type CourseAddress, parseDatagram } from "../../protocol.ts";
import type { Effect, HostedMachine, RequestEffect } from "../world/effects.ts";
import type { HostedWorld, WorldObservers } from "../world/hosted-world.ts";
import { ArrivalQueue } from "./arrivals.ts";
import type { Channel, ChannelListener } from "./channel.ts";
import { traceLateness } from "./lateness.ts";
import { killMarked, MARKER_VARIABLE, runMarker } from "./leftovers.ts";
import type { LineProtocol } from "./line-protocol.ts";
import { PIPE_BYTES_MAX, PipeChannel } from "./pipe-channel.ts";
import { ProjectCopy } from "./project-copy.ts";
import type { ReplicaCommand } from "./replica-command.ts";
import { type ExitReport, ReplicaProcess } from "./replica-process.ts";
import {
  claimRunDirectory,
  recordLeftovers,
  releaseDirectory,
  STATE_FOLDER,
  throwAsDirectoryError,
  wrapDirectoryErrors,
} from "./run-directory.ts";
import { RunRecorder } from "./run-recorder.ts";
import { readSocketLosses } from "./socket-losses.ts";
import { UdpChannel } from "./udp-channel.ts";

/** The replica command and output paths of one run. */
export interface ProcessHostOptions {
  readonly seed: string;
  readonly command: ReplicaCommand;
  /** The replicas' protocol on stdin and stdout. Default: the course's, over UDP. */
  readonly lines?: LineProtocol | undefined;
  /** The replicas' working directory, which also holds logs and state. Created if missing. */
  readonly directory: string;
  /** The directory of all runs. Default: the parent of `directory`. */
  readonly outDirectory?: string;
  readonly traceFile?: string | undefined;
  /** Receives every event, the replicas' output included. */
  readonly observe: (event: TraceEvent) => void;
  /** Receives the events that are written to the trace file, but always in the course's protocol. */
  readonly traced?: (event: TraceEvent) => void;
}

interface Datagram {
  readonly bytes: Buffer;
  readonly port: number | undefined;
  readonly arrivedAt: number;
}

/** A slower exit gets a warning, because the original simulator stalls meanwhile. */
const SLOW_TERMINATION_MS = 300;

/** Manages the replica processes of one run. Call `run`, `stop` and `close`, in this order. */
export class ProcessHost<World extends HostedWorld<Buffer>> {
  readonly world: World;
  readonly #options: ProcessHostOptions;
  readonly #recorder: RunRecorder;
  readonly #replicas = new Map<CourseAddress, ReplicaProcess>();
  readonly #sockets = new Map<CourseAddress, UdpChannel>();
  readonly #onDelivery = new WeakMap<Buffer, () => void>();
  readonly #terminations: Promise<void>[] = [];
  readonly #arrivals = new ArrivalQueue<Datagram>();
  /** The environment marker that every process started by a replica inherits. */
  readonly #marker: string;
  #machine: HostedMachine<Buffer>;
  #startedAt = performance.now();
  /** The time of the latest input to the machine. */
  #machineTime = 0;
  #timer: NodeJS.Timeout | undefined;
  /** The deadline of the current timer. */
  #timerDue = Number.POSITIVE_INFINITY;
  #finish: () => void = () => {};
  #cleanUpDirectory: () => Promise<void> = async () => {};

  /** Throws RunDirectoryError when the run's directory or its files are unavailable. */
  constructor(options: ProcessHostOptions, makeWorld: (observers: WorldObservers) => World) {
    this.#options = options;
    const { directory, traceFile, lines, observe: notify, traced = () => {} } = options;
    this.#marker = runMarker(path.resolve(directory));
    claimRunDirectory(directory);
    const roleOf = (id: CourseAddress): LogRole => this.#roleOf(id);
    const recorder = wrapDirectoryErrors(
      () => new RunRecorder({ directory, traceFile, roleOf, notify, traced, lines }),
    );
    this.#recorder = recorder;
    this.world = makeWorld({
      observe: (event) => recorder.event(event),
      observeMessage: (event) => recorder.message(event),
    });
    this.#machine = this.world;
  }

  /** The time in ms since the replicas started. */
  now(): number {
    return performance.now() - this.#startedAt;
  }

  /** Writes `runEvent` to the trace, starts the replicas, and runs the simulation. Returns its end time in ms. */
  async run(runEvent: RunEvent): Promise<number> {
    this.#cleanUpDirectory = await this.#prepareDirectory().catch(throwAsDirectoryError);
    const finished = this.#nextFinish();
    this.#recorder.message({ ...runEvent, startedAt: new Date().toISOString() });
    await this.#start();
    const stopTracingLateness = traceLateness(
      () => this.now(),
      (event) => this.#recorder.message(event),
    );
    await finished;
    stopTracingLateness();
    const endedAt = this.now();
    this.#reportSocketLosses(endedAt);
    return endedAt;
  }

  /** Runs probes on the replicas of the finished world. */
  async probe(probes: HostedMachine<Buffer>): Promise<void> {
    const finished = this.#nextFinish();
    this.#recorder.beginProbes();
    this.#machine = probes;
    this.#runEffects();
    await finished;
  }

  /** Records the events that are still in the backlog, so that their observer has seen everything up to now. */
  flushEvents(): void {
    this.#recorder.flush();
  }

  /** Terminates all replica processes. Finishes within seconds even if they ignore SIGTERM. */
  async stop(): Promise<void> {
    for (const id of this.world.fleet.ids) this.#terminate(id);
    await Promise.all(this.#terminations);
    killMarked(this.#marker);
    for (const replica of this.#replicas.values()) replica.close();
    this.#recorder.flush();
    await this.#cleanUpDirectory();
  }

  /** Ends the trace, with a verdict if the run has one, and releases the directory. */
  close(verdict: VerdictEvent | undefined): void {
    this.#recorder.close(verdict);
    releaseDirectory(this.#options.directory);
    this.#reportRecorderFailure(verdict?.endedAt ?? this.now());
  }

  /** Prepares the run's directory. Returns a cleanup function to call after the replicas have exited. */
  async #prepareDirectory(): Promise<() => Promise<void>> {
    const { directory, outDirectory, command } = this.#options;
    const { project } = command;
    const replicas = this.world.fleet.ids;
    for (const id of replicas) mkdirSync(this.#stateDirectory(id), { recursive: true });
    const before = readdirSync(directory);
    const copy = project === undefined ? undefined : new ProjectCopy({ project, directory, outDirectory, replicas });
    // Record the file names before copying, so that the next run can clean up if this run is interrupted.
    if (project !== undefined) recordLeftovers(directory, { names: readdirSync(project), before });
    await copy?.make();
    return async () => {
      await copy?.remove();
      wrapDirectoryErrors(() => recordLeftovers(directory, { names: readdirSync(directory), before }));
    };
  }

  #nextFinish(): Promise<void> {
    return new Promise((resolve) => {
      this.#finish = resolve;
    });
  }

  async #start(): Promise<void> {
    const { ids } = this.world.fleet;
    for (const id of ids) this.#replicas.set(id, await this.#open(id));
    for (const replica of this.#replicas.values()) await replica.start();
    for (const replica of this.#replicas.values()) replica.release();
    // As in the original simulator, start_wait begins once all processes have started. No message has been received
    // yet.
    this.#startedAt = performance.now();
    this.#runEffects();
  }

  async #restart(id: CourseAddress): Promise<void> {
    const replica = this.#replicas.get(id);
    await replica?.start();
    replica?.release();
  }

  async #open(id: CourseAddress): Promise<ReplicaProcess> {
    const { directory, command } = this.#options;
    const environment = {
      KEELSON_STATE_DIR: this.#stateDirectory(id),
      [MARKER_VARIABLE]: this.#marker,
      KEELSON_TRACE: "1",
    };
    return new ReplicaProcess({
      channel: await this.#openChannel(id),
      command,
      directory,
      environment,
      listener: {
        output: (stream, text) => this.#recorder.output({ replica: id, stream, text, at: this.now() }),
        died: (how) => {
          this.#machine.exited(id, how, this.#advanceClock(this.now()));
          this.#runEffects();
        },
      },
    });
  }

  async #openChannel(id: CourseAddress): Promise<Channel> {
    const { seed, lines } = this.#options;
    const listener: ChannelListener = {
      datagram: (bytes, port) => this.#enqueue(id, { bytes, port, arrivedAt: this.now() }),
      sendFailed: (error, bytes) => this.#reportFailedSend(id, { error, bytes }),
    };
    if (lines !== undefined) return new PipeChannel(lines.greeting(id), listener);
    const others = this.world.fleet.ids.filter((other) => other !== id);
    const socket = await UdpChannel.open([id, ...new Prng(`${seed}/arguments/${id}`).shuffle(others)], listener);
    this.#sockets.set(id, socket);
    return socket;
  }

  /** Queues a datagram until all sockets have been read in this event loop iteration. */
  #enqueue(from: CourseAddress, datagram: Datagram): void {
    if (this.#arrivals.isEmpty) setImmediate(() => this.#relayArrivals());
    this.#arrivals.add(from, datagram);
  }

  #relayArrivals(): void {
    for (const { from, datagram } of this.#arrivals.take()) {
      this.#receive(from, datagram);
      this.#applyEffects();
    }
    this.#setTimer();
  }

  #receive(from: CourseAddress, { bytes, port, arrivedAt }: Datagram): void {
    const now = this.#advanceClock(arrivedAt);
    const text = utf8Text(bytes);
    const { lines } = this.#options;
    if (bytes.length > PIPE_BYTES_MAX) {
      const reason = `a line of stdout exceeds the limit of ${PIPE_BYTES_MAX / 2 ** 20} MiB. End each message with a newline, and send fewer entries per message`;
      this.#machine.receive(from, { parsed: { kind: "incorrect", reason }, packet: bytes, bytes: bytes.length, now });
    } else if (text === undefined) {
      this.#machine.receiveNotUtf8(from, now);
    } else if (lines !== undefined) {
      const { parsed, relay } = lines.parse(text, from) ?? {};
      // The report quotes only a part of an invalid line.
      if (parsed?.kind === "incorrect")
        this.#recorder.output({ replica: from, stream: "stdout", text: `${text}\n`, at: now });
      const packet = relay === undefined ? bytes : Buffer.from(relay.line);
      if (relay !== undefined) this.#onDelivery.set(packet, relay.onDelivery);
      if (parsed !== undefined) this.#machine.receive(from, { parsed, packet, bytes: bytes.length, now });
    } else {
      const socket = this.#sockets.get(from);
      const parsed = parseDatagram(text, { from, replicas: this.world.fleet.ids.length });
      if (parsed.kind === "hello" && socket !== undefined) socket.replicaPort = port;
      this.#machine.receive(from, { parsed, packet: bytes, bytes: bytes.length, now });
    }
  }

  /** Returns the time of an input. It never decreases, although datagrams are not handled in order of arrival. */
  #advanceClock(at: number): number {
    this.#machineTime = Math.max(this.#machineTime, at);
    return this.#machineTime;
  }

  /** Runs the world's effects and sets the timer for its next deadline. */
  #runEffects(): void {
    this.#applyEffects();
    this.#setTimer();
  }

  #applyEffects(): void {
    for (const effect of this.world.fleet.takeEffects()) this.#apply(effect);
  }

  #setTimer(): void {
    const due = this.#machine.nextDeadline();
    if (due === this.#timerDue) return;
    clearTimeout(this.#timer);
    this.#timerDue = due;
    if (due === Number.POSITIVE_INFINITY) return;
    this.#timer = setTimeout(() => this.#wake(), Math.max(0, Math.ceil(due - this.now())));
  }

  #wake(): void {
    this.#timerDue = Number.POSITIVE_INFINITY;
    this.#machine.advance(this.#advanceClock(this.now()));
    this.#runEffects();
  }

  #apply(effect: Effect<Buffer>): void {
    switch (effect.type) {
      case "deliver":
        this.#onDelivery.get(effect.packet)?.();
        return this.#replicas.get(effect.to)?.send(effect.packet);
      case "request":
        return this.#sendRequest(effect);
      case "kill":
        return this.#terminate(effect.replica);
      case "pause":
        return this.#replicas.get(effect.replica)?.pause();
      case "resume":
        return this.#replicas.get(effect.replica)?.resume();
      case "restart":
        this.#warnIfStateIsEmpty(effect.replica);
        void this.#restart(effect.replica);
        return;
      case "finish":
        return this.#finish();
    }
  }

  #sendRequest({ to, message, onSend }: RequestEffect): void {
    const text = this.#options.lines?.encode(message) ?? JSON.stringify(message);
    onSend?.(this.now());
    this.#replicas.get(to)?.send(text);
  }

  #reportFailedSend(replica: CourseAddress, { error, bytes }: { error: Error; bytes: number }): void {
    if (!this.world.fleet.isRunning(replica)) return;
    const text =
      `missed a message of ${bytes} bytes that the runner could not send (${error.message}); ` +
      "this is not a bug in your replica";
    this.world.addVerdict({ severity: "warning", code: "send-failed", replica, at: this.now(), text });
  }

  /** Warns of a restart with an empty state directory: most replicas that forget their vote never wrote it. */
  #warnIfStateIsEmpty(replica: CourseAddress): void {
    if (readdirSync(this.#stateDirectory(replica)).length > 0) return;
    const text =
      "was restarted with an empty KEELSON_STATE_DIR: unless it persists its term, vote and log elsewhere, " +
      "it can vote twice in a term and lose acknowledged entries (Figure 2)";
    this.world.addVerdict({ severity: "warning", code: "empty-state", replica, at: this.now(), text });
  }

  #stateDirectory(replica: CourseAddress): string {
    return path.join(path.resolve(this.#options.directory), STATE_FOLDER, replica);
  }

  #terminate(id: CourseAddress): void {
    const ending = this.#replicas.get(id)?.terminate();
    if (ending !== undefined) this.#terminations.push(ending.then((how) => this.#reportSlowTermination(id, how)));
  }

  #reportSlowTermination(replica: CourseAddress, { tookMs, ignoredSigterm }: ExitReport): void {
    const at = this.now();
    if (ignoredSigterm) {
      const text = "ignored SIGTERM for 2 s and was killed with SIGKILL; the original simulator would wait forever";
      this.world.addVerdict({ severity: "failure", code: "ignored-sigterm", replica, at, text });
    } else if (tookMs > SLOW_TERMINATION_MS) {
      const text = `took ${Math.round(tookMs)} ms to exit after SIGTERM; the original simulator would block meanwhile`;
      this.world.addVerdict({ severity: "warning", code: "slow-sigterm", replica, at, text });
    }
  }

  #reportSocketLosses(at: number): void {
    const losses = readSocketLosses();
    for (const [replica, { localPort, replicaPort }] of this.#sockets) {
      const fromReplica = losses.get(localPort) ?? 0;
      const toReplica = replicaPort === undefined ? 0 : (losses.get(replicaPort) ?? 0);
      if (fromReplica + toReplica === 0) continue;
      this.world.counts.blockedMessages += fromReplica + toReplica;
      const text = `lost ${toReplica} incoming and ${fromReplica} outgoing datagrams because socket buffers were full`;
      this.world.addVerdict({ severity: "warning", code: "datagrams-lost", replica, at, text });
    }
  }

  #reportRecorderFailure(at: number): void {
    const { failure } = this.#recorder;
    if (failure === undefined) return;
    const text = `logs or trace are incomplete: ${failure}`;
    this.world.verdicts.add({ severity: "warning", code: "log-incomplete", at, text });
  }

  /** Returns the role with which the log labels a replica's output. */
  #roleOf(replica: CourseAddress): LogRole {
    const { fleet, leader } = this.world;
    if (!fleet.isLiving(replica)) return "dead";
    if (fleet.isPaused(replica)) return "paused";
    return replica === leader ? "leader" : "follower";
  }
}

function utf8Text(bytes: Buffer): string | undefined {
  return isUtf8(bytes) ? bytes.toString("utf8") : undefined;
}
