// The channel between the runner and one replica: a UDP socket, or the pipes of its process.
import type { ChildProcess } from "node:child_process";

/** The events of a channel. */
export interface ChannelListener {
  /** One message of the replica. `port` is its source on UDP. */
  datagram(bytes: Buffer, port?: number): void;
  /** The runner could not send a message to the replica. */
  sendFailed(error: Error, bytes: number): void;
}

/** Carries whole messages in both directions. It outlives restarts of the process. */
export interface Channel {
  /** Whether messages use stdin and stdout, so that only stderr is the replica's log. */
  readonly usesPipes: boolean;
  /** The arguments that follow the replica's command. */
  readonly args: readonly string[];
  /** Begins with a new process. */
  attach(child: ChildProcess): void;
  /** Never blocks, and never throws. */
  send(message: Buffer | string): void;
  close(): void;
}
