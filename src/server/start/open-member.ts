// The start of a member up to startMember: it finds the member's identity, and opens its peer port and its files.
//
// The order of these steps decides what a crash leaves behind. So they reach the clock, sockets and files only through
// a StartHost, and src/lab/engine runs them under faults.
import type { FileSystem } from "../../db/adapters/files/index.ts";
import type { Runtime } from "../../db/adapters/peers/index.ts";
import type { EventLog, RepairKind } from "../../db/member/index.ts";
import {
  AutoStart,
  type AutoStartEvents,
  askBy,
  askMemberBy,
  awaitFirstStart,
  type Bootstrapped,
  bootstrap,
  dataLayout,
  type PeerAccess,
  type Resolve,
  type StartConfig,
  writeIdentity,
} from "../bootstrap/index.ts";
import { Peers } from "../peers/peers.ts";
import { type DataFiles, openDataFiles, type StorageAdapters } from "../storage/data-files.ts";

interface StartHost {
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
  step?(step: string, wait: { readonly isLong: boolean }): void;
  /** The data files are about to be read. Returns a function that is called when they have been read or refused. */
  reading?(): () => void;
  /** A peer has answered a ping. This continues after the start. */
  roundTrip?(peer: string, seconds: number): void;
  /** See MemberObserver.repaired. */
  repaired?(kind: RepairKind): void;
}

export interface OpenedMember extends Bootstrapped {
  readonly peers: Peers;
  readonly data: DataFiles;
}

/**
 * Resolves when the member can start, however long its peers take. The caller has locked the directories. Throws
 * ServerConfigError for the peer port and for flags that don't fit the cluster, and the errors of `openDataFiles`.
 */
export async function openMember(config: StartConfig, host: StartHost): Promise<OpenedMember> {
  // A killed process may have renamed its identity into place without a sync. If this start relied on that file, a
  // power loss could leave a log without an identity.
  host.files.sync(dataLayout(config).member);
  const { identity, start, peers } = await findIdentity(config, host);
  const endReading = host.events.reading?.();
  const data = await openDataFiles(config, { ...host, identity, start }).finally(endReading);
  peers.identify(identity);
  return { identity, start, peers, data };
}

/** Decides which member this is. The peer port opens on the way, because first members ask each other. */
async function findIdentity(config: StartConfig, host: StartHost): Promise<Omit<OpenedMember, "data">> {
  const { runtime, files, resolve, log, events, resources } = host;
  const access = { ...host.access, runtime };
  const asNewcomer = { ...access, isNewcomer: true };
  const ask = askBy(asNewcomer);
  const newcomer = config.initialClusterState === "auto" ? await AutoStart.open(config, host) : undefined;
  const { identity: expected, start } =
    newcomer === undefined
      ? await bootstrap(config, { ask, files, resolve })
      : { identity: newcomer.identity, start: "join" as const };
  if (start !== "restart") events.unidentified?.();
  const peers = await Peers.listen(config, {
    identity: expected,
    isFirstStart: start === "first",
    newcomer,
    access,
    log,
    onRoundTrip: (peer, seconds) => events.roundTrip?.(peer, seconds),
    answerPage: (url) => host.answerPage?.(url),
  });
  resources.defer(() => peers.close());
  const waiting = { ...events, log, onWaiting: events.step ?? (() => undefined) };
  if (newcomer !== undefined || (start === "first" && config.initialCluster.length > 1)) events.waiting?.();
  if (newcomer !== undefined) return { ...(await newcomer.run(asNewcomer, waiting)), peers };
  const polling = { ask: askMemberBy(ask), clock: runtime.clock };
  const identity = start === "first" ? await awaitFirstStart(config, waiting, polling) : expected;
  if (start !== "restart") writeIdentity(dataLayout(config).identity, identity, files);
  return { identity, start, peers };
}
