// The channel between the runner and one replica: a UDP socket, or the pipes of its process.
import type { ChildProcess } from "node:child_process";

/** The events of a channel. */
export interface ChannelListener {
  /** Called for each message from the replica. `port` is the UDP source port. */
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
  /** Connects the channel to a newly started process. */
  attach(child: ChildProcess): void;
  /** Sends a message to the replica. Never blocks or throws. */
  send(message: Buffer | string): void;
  close(): void;
}
