// Decodes the notes of a flight recording (recorder.ts). Notes are recorded and sent between members as tuples, which
// are compact; readers use the named fields below.
import type { Note } from "./recorder.ts";

/** A member's Raft state after a change. */
interface StateNote {
  readonly type: "state";
  readonly role: string;
  readonly term: number;
  /** The leader's id, or undefined if the member knew no leader. */
  readonly leader: string | undefined;
  readonly commitIndex: number;
  readonly lastApplied: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
}

/** A Raft message that the member sent to `peer`, or received from `peer`. */
export interface MessageNote {
  readonly type: "send" | "deliver";
  readonly peer: string;
  /** The message type, such as "AppendEntries". */
  readonly message: string;
  readonly term: number;
  /** The sender and the receiver record the same key, so that their notes can be paired. */
  readonly key: string;
  /** A description for display. Empty for a heartbeat. */
  readonly summary: string;
}

/** A client request that has completed. */
interface CallNote {
  readonly type: "call";
  readonly method: string;
  /** The gRPC status code. */
  readonly status: number;
  readonly durationMs: number;
}

/** `recordedAt` is in ms on the recording member's clock. */
export type DecodedNote = (StateNote | MessageNote | CallNote) & { readonly recordedAt: number };

export function decodeNote(note: Note): DecodedNote {
  switch (note[0]) {
    case "state": {
      const [type, recordedAt, role, term, leaderId, commitIndex, lastApplied, lastIndex, lastTerm] = note;
      const leader = leaderId === "" ? undefined : leaderId;
      return { type, recordedAt, role, term, leader, commitIndex, lastApplied, lastIndex, lastTerm };
    }
    case "call": {
      const [type, recordedAt, method, status, durationMs] = note;
      return { type, recordedAt, method, status, durationMs };
    }
    default: {
      const [type, recordedAt, peer, message, term, key, summary] = note;
      return { type, recordedAt, peer, message, term, key, summary };
    }
  }
}
