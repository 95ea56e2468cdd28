// The messages waiting to be sent to one peer: bounded, and dropped rather than delayed.
import type net from "node:net";
import type { NodeId } from "../../../raft/index.ts";
import type { PeerMessage } from "../../replica/index.ts";
import { FRAME_BYTES_MAX, PeerFrameWriter } from "./frames.ts";
import { encodeMessage } from "./message-codec.ts";
import type { PeerStatistics } from "./statistics.ts";

export interface SendQueueOptions {
  readonly to: NodeId;
  readonly statistics: PeerStatistics;
  /** Maximum of queued bytes; messages beyond it are dropped. */
  readonly queueBytesMax: number;
  readonly log: (level: "info" | "warn", text: string, event?: "peer-unreachable") => void;
}

export class SendQueue {
  private readonly options: SendQueueOptions;
  private readonly frames = new PeerFrameWriter();
  private framesAdded = 0;

  constructor(options: SendQueueOptions) {
    this.options = options;
  }

  get isEmpty(): boolean {
    return this.framesAdded === 0;
  }

  /** `unsentBytes` are those still buffered in the socket. They count towards the limit. */
  add(message: PeerMessage, unsentBytes: number): void {
    const { statistics, queueBytesMax, log, to } = this.options;
    const waiting = unsentBytes + this.frames.length;
    if (waiting > 0 && waiting >= queueBytesMax) {
      statistics.droppedMessages++;
      return;
    }
    const length = this.frames.add((bytes) => encodeMessage(bytes, message));
    this.framesAdded++;
    if (length <= FRAME_BYTES_MAX) return;
    this.drop();
    log("warn", `a message of ${length} bytes to ${to} cannot be sent; at most ${FRAME_BYTES_MAX} are allowed`);
  }

  /** Sends everything in one write. */
  writeTo(socket: net.Socket): void {
    const { statistics } = this.options;
    statistics.sentMessages += this.framesAdded;
    this.framesAdded = 0;
    statistics.sentBytes += this.frames.length;
    const parts = this.frames.take();
    if (parts.length > 1) socket.cork();
    for (const part of parts) socket.write(part);
    if (parts.length > 1) socket.uncork();
  }

  drop(): void {
    this.frames.take();
    this.options.statistics.droppedMessages += this.framesAdded;
    this.framesAdded = 0;
  }
}
