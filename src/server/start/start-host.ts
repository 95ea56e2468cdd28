// The interfaces through which startup reaches the outside world. server/member-server.ts implements them on Node, and
// the simulator (src/lab/engine) in virtual time.

import type { FileSystem } from "../../db/adapters/files/index.ts";
import type { Runtime } from "../../db/adapters/peers/index.ts";
import type { EventLog } from "../../db/member/index.ts";
import type { RecordedMembership } from "../../db/replica/index.ts";
import type { StartConfig } from "../config/start-config.ts";
import type { MemberIdentity } from "../identity/index.ts";
import { dataLayout, watchDirectories } from "../identity/index.ts";
import type { PeerAccess, Resolve } from "../peers/index.ts";
import type { StorageAdapters } from "../storage/storage-adapters.ts";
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
  /** Handles a request from another member's web UI. See GuardOptions.answerGet. */
  readonly answerPage?: (url: URL) => Promise<string> | string | undefined;
  /** Collects what startup opens. The host disposes of it when startup fails, or the member has stopped. */
  readonly resources: AsyncDisposableStack;
}

/** Optional callbacks that report the progress of startup. */
export interface StartEvents extends AutoStartEvents {
  /** The directory has no usable identity. */
  unidentified?(): void;
  /** The peer port is open, and the member waits for its peers before it has an identity. */
  waiting?(): void;
  /** See WaitOptions.onWaiting. */
  step?(step: string, state: StepState): void;
  /** The data files are about to be read. Returns a function that is called when reading has finished or failed. */
  reading?(): () => void;
  /** The member's peer URLs have changed. Nothing has been written yet, so the callback may throw to abort startup. */
  moved?(identity: MemberIdentity, members: RecordedMembership["members"]): void;
  /** A peer has answered a ping. This continues after the start. */
  roundTrip?(peer: string, seconds: number): void;
}

/** A host with the callbacks for waiting on peers. Such a wait is aborted if the data directories change. */
export type WaitingHost = StartHost & { readonly waits: StartEvents & Required<WaitOptions> };

/**
 * Adds `waits` to a host, and records the current state of the data directories for `requireUnchanged`. Call it in the
 * same event loop iteration in which the directories are read, so that no change is missed.
 */
export function withWaits(config: StartConfig, host: StartHost): WaitingHost {
  const { events, log, files } = host;
  const requireUnchanged = watchDirectories(dataLayout(config), files);
  return { ...host, waits: { ...events, log, onWaiting: events.step ?? (() => undefined), requireUnchanged } };
}
