// One end of a byte stream over the simulated network. Like a TCP socket, it can be closed or reset, and does not
// preserve write boundaries.
import { Duplex } from "node:stream";
import type { Incarnation } from "./incarnation.ts";
import type { PacketLabel, Pipe } from "./network.ts";

interface SocketOptions {
  readonly remoteAddress: string;
  readonly remotePort: number;
  /** The pipe to the remote end. */
  readonly outbound: Pipe;
  /** Called with each write, before it is sent. */
  readonly writing: (bytes: Buffer) => void;
  /** Returns the trace labels for a write. Called only if the run is traced. */
  readonly labels: (bytes: Buffer) => readonly PacketLabel[];
}

/** The share of writes that arrive in two parts. */
const SPLIT_CHANCE = 0.04;
/** The chance that a packet is read only together with the next one, if that follows closely. */
const MERGE_CHANCE = 0.25;
const MERGE_MS_MAX = 5;
/** The number of bytes that a slowed write sends one at a time. It is less than the size of the shortest frame. */
const TRICKLED_BYTES = 16;

export class VirtualSocket extends Duplex {
  readonly incarnation: Incarnation;
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly outbound: Pipe;
  bytesWritten = 0;
  /** The time of the last read, or -Infinity before the first read. */
  lastReadMs = Number.NEGATIVE_INFINITY;
  /** The remote socket, once the connection has been accepted. */
  peer: VirtualSocket | undefined;
  readonly #options: SocketOptions;
  readonly #removeDeathListener: () => void;
  readonly #releaseListeners: (() => void)[] = [];
  #packetsInFlight = 0;
  /** Bytes that have arrived, and wait for the next packet. */
  #unread: Buffer | undefined;
  #damagesNextWrite = false;
  #tricklesUntilMs = 0;
  #hasSentEnd = false;

  constructor(incarnation: Incarnation, options: SocketOptions) {
    super({ allowHalfOpen: false });
    this.incarnation = incarnation;
    this.remoteAddress = options.remoteAddress;
    this.remotePort = options.remotePort;
    this.outbound = options.outbound;
    this.#options = options;
    this.#removeDeathListener = incarnation.onDeath(() => {
      this.#release();
      if (!incarnation.hasVanished) this.outbound.send(() => this.peer?.receiveEnd());
    });
  }

  get isOpen(): boolean {
    return !this.destroyed && !this.incarnation.isDead;
  }

  /** Calls `act` once, when the open socket is closed or its process dies. */
  onRelease(act: () => void): void {
    this.#releaseListeners.push(act);
  }

  /** Fails the socket with a system error. */
  reset(syscall: string, code: string): void {
    if (!this.isOpen) return;
    const message = `${syscall} ${code} ${this.remoteAddress}:${this.remotePort}`;
    this.incarnation.deliver(() => this.destroy(Object.assign(new Error(message), { code, syscall })));
  }

  /** Flips a bit in the last byte of the next write, simulating corruption that the TCP checksum misses. */
  damageNextWrite(): void {
    this.#damagesNextWrite = true;
  }

  /**
   * Spreads the delivery of the next write over the next `ms`, like a large write on a slow link. Later writes queue
   * behind it.
   */
  trickleNextWrite(ms: number): void {
    this.#tricklesUntilMs = this.incarnation.now() + ms;
  }

  receive(bytes: Uint8Array): void {
    if (this.isOpen) this.#pushLater(bytes);
    else this.outbound.send(() => this.peer?.reset("read", "ECONNRESET"));
  }

  receiveEnd(): void {
    this.#pushLater(null);
  }

  override _read(): void {} // the network pushes; the flow control of HTTP/2 and of Raft bounds what is buffered

  override _writev(chunks: { chunk: Uint8Array }[], done: () => void): void {
    const bytes = Buffer.concat(chunks.map(({ chunk }) => chunk));
    if (bytes.length > 0) this.incarnation.transmit(() => this.#send(bytes));
    this.bytesWritten += bytes.length;
    done();
  }

  override _final(done: () => void): void {
    this.#sendEnd();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#release();
    this.#sendEnd();
    this.incarnation.transmit(this.#removeDeathListener); // until the FIN is sent, a crash must close the connection
    done(error);
  }

  #pushLater(bytes: Uint8Array | null): void {
    this.incarnation.deliver(() => {
      this.lastReadMs = this.incarnation.now();
      if (!this.destroyed) this.push(bytes);
    });
  }

  #send(bytes: Buffer): void {
    const { random } = this.outbound;
    this.#options.writing(bytes);
    const last = bytes.length - 1;
    const sent = this.#damagesNextWrite ? Buffer.from(bytes.with(last, bytes.readUInt8(last) ^ 1)) : bytes;
    this.#damagesNextWrite = false;
    let rest = this.#trickle(sent);
    if (rest.length > 1 && random.chance(SPLIT_CHANCE)) {
      const splitAt = random.integer({ from: 1, to: rest.length - 1 });
      this.#sendPacket(rest.subarray(0, splitAt));
      rest = rest.subarray(splitAt);
    }
    this.#sendPacket(rest, () => this.#options.labels(bytes));
  }

  /** Sends the first bytes slowly if `trickleNextWrite` was called. Returns the remaining bytes. */
  #trickle(bytes: Buffer): Buffer {
    const ms = this.#tricklesUntilMs - this.incarnation.now();
    if (ms <= 0 || bytes.length <= TRICKLED_BYTES) return bytes;
    this.#tricklesUntilMs = 0;
    for (let at = 0; at < TRICKLED_BYTES; at++) {
      this.#sendPacket(bytes.subarray(at, at + 1));
      this.outbound.delay((ms * (at + 1)) / TRICKLED_BYTES);
    }
    return bytes.subarray(TRICKLED_BYTES);
  }

  #sendPacket(bytes: Buffer, labels?: () => readonly PacketLabel[]): void {
    this.#packetsInFlight++;
    this.outbound.send(() => {
      const arrived = this.#unread === undefined ? bytes : Buffer.concat([this.#unread, bytes]);
      const isFollowed = --this.#packetsInFlight > 0 && this.outbound.busyForMs < MERGE_MS_MAX;
      const waits = isFollowed && this.outbound.random.chance(MERGE_CHANCE);
      this.#unread = waits ? arrived : undefined;
      if (!waits) this.peer?.receive(arrived);
    }, labels);
  }

  #sendEnd(): void {
    if (this.#hasSentEnd) return;
    this.#hasSentEnd = true;
    this.outbound.sendFrom(this.incarnation, () => this.peer?.receiveEnd());
  }

  #release(): void {
    for (const act of this.#releaseListeners.splice(0)) act();
  }
}
