// The ports of a member's start. server/member-server.ts implements them on Node, and src/lab/engine in virtual time.

import type { FileSystem } from "../../db/adapters/files/index.ts";
import type { Runtime } from "../../db/adapters/peers/index.ts";
import type { EventLog } from "../../db/member/index.ts";
import type { RecordedMembership } from "../../db/replica/index.ts";
import type { StartConfig } from "../config/start-config.ts";
import type { MemberIdentity } from "../identity/index.ts";
import { dataLayout, watchDirectories } from "../identity/index.ts";
import type { PeerAccess, Resolve } from "../peers/index.ts";
import type { StorageAdapters } from "../storage/data-files.ts";
import type { AutoStartEvents } from "./auto-start.ts";
import type { StepState, WaitOptions } from "./wait-reporter.ts";

export interface StartHost {
  readonly runtime: Runtime;
  readonly access: PeerAccess;
  /** Default: the system's resolver. */
  readonly resolve?: Resolve;
  readonly files: FileSystem;
  readonly adapters: StorageAdapters;
  readonly log: EventLog;
  readonly events: StartEvents;
  /** See GuardOptions.answerGet. */
  readonly answerPage?: (url: URL) => Promise<string> | string | undefined;
  /** The host disposes it when the start fails, or the member has stopped. */
  readonly resources: AsyncDisposableStack;
}

export interface StartEvents extends AutoStartEvents {
  /** The directory has no usable identity. */
  unidentified?(): void;
  /** The peer port is open, and the member waits for its peers before it has an identity. */
  waiting?(): void;
  /** See WaitOptions.onWaiting. */
  step?(step: string, state: StepState): void;
  /** The data files are about to be read. Returns a function that is called when they have been read or refused. */
  reading?(): () => void;
  /** The directory has moved, and nothing was written yet. An error ends the start. */
  moved?(identity: MemberIdentity, members: RecordedMembership["members"]): void;
  /** A peer has answered a ping. This continues after the start. */
  roundTrip?(peer: string, seconds: number): void;
}

/** A host for one phase of the start, whose waits end if the directories change. */
export type WaitingHost = StartHost & { readonly waits: StartEvents & Required<WaitOptions> };

/** Call it in the turn in which the directories are read. */
export function withWaits(config: StartConfig, host: StartHost): WaitingHost {
  const { events, log, files } = host;
  const requireUnchanged = watchDirectories(dataLayout(config), files);
  return { ...host, waits: { ...events, log, onWaiting: events.step ?? (() => undefined), requireUnchanged } };
}
