// The start of a member up to startMember: it finds the member's identity, and opens its peer port and its files.
//
// The order of these steps decides what a crash leaves behind. So they reach the clock, sockets and files only through
// a StartHost, and src/lab/engine runs them under faults.
import type { FileSystem } from "../../db/adapters/files/index.ts";
import type { Runtime } from "../../db/adapters/peers/index.ts";
import { isSameEpoch } from "../../db/join/index.ts";
import type { EventLog } from "../../db/member/index.ts";
import type { RecordedMembership } from "../../db/replica/index.ts";
import type { StartConfig } from "../config/start-config.ts";
import { dataLayout, interruptedReadings, isForcing, type MemberIdentity, writeIdentity } from "../identity/index.ts";
import { askBy, askMemberBy, type PeerAccess, type Resolve } from "../peers/index.ts";
import { Peers } from "../peers/peers.ts";
import { damageIn } from "../storage/damage.ts";
import { type DataFiles, openDataFiles, type StorageAdapters } from "../storage/data-files.ts";
import { AutoStart, type AutoStartEvents, type FormerData } from "./auto-start.ts";
import { awaitFirstStart } from "./await-first-start.ts";
import { type Bootstrapped, bootstrap } from "./bootstrap.ts";
import { beginForcing } from "./force-guard.ts";
import { awaitEmptySeeds, isGrowing } from "./growth.ts";
import { askKnownPeers } from "./known-peers.ts";
import { hasMoved, MOVED_WITHOUT_AUTO, movedData, withSettings } from "./last-settings.ts";
import { awaitOwnAddress } from "./own-address.ts";
import type { WaitOptions } from "./wait-reporter.ts";

const CRASHES_MAX = 3;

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
  /** The directory has moved, and nothing was written yet. An error ends the start. */
  moved?(identity: MemberIdentity, members: RecordedMembership["members"]): void;
  /** A peer has answered a ping. This continues after the start. */
  roundTrip?(peer: string, seconds: number): void;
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
  const { peers, ...first } = await findIdentity(config, host);
  for (let found: Bootstrapped = first; ; ) {
    const resources = host.resources.use(new AsyncDisposableStack());
    const opened = await openData(config, found, { ...host, resources, peers });
    if ("storage" in opened) {
      const { identity } = opened;
      peers.identify(identity);
      return { identity, start: found.start, peers, data: opened };
    }
    await resources.disposeAsync();
    const newcomer = new AutoStart(config, opened, host);
    peers.search(newcomer);
    found = await search(newcomer, host, peers);
  }
}

/** Opens the files. Under `auto`, it returns what is wrong with them instead, if the peers must decide about that. */
async function openData(
  config: StartConfig,
  { identity: found, start }: Bootstrapped,
  host: StartHost & { readonly peers: Peers },
): Promise<DataFiles | FormerData> {
  const { runtime, files, peers } = host;
  const access = { ...host.access, runtime };
  const isAuto = config.initialClusterState === "auto";
  const mayRepair = isAuto && start === "restart" && !isForcing(found, config);
  const hasOldFlags =
    (found.peerUrls ?? config.initialAdvertisePeerUrls).join() === config.initialAdvertisePeerUrls.join();
  const identity = mayRepair
    ? await awaitOwnAddress(config, found, { ...waitOptions(host), access, files, processId: peers.processId })
    : found;
  if (mayRepair && (await keepsCrashing(config, identity, { ...host, access })))
    return { identity, problem: `${CRASHES_MAX} starts in a row have crashed while they read the data files` };
  const force = (recorded: RecordedMembership) => beginForcing(config, { identity, recorded, access, files });
  const endReading = host.events.reading?.();
  let data: DataFiles;
  try {
    data = await openDataFiles(config, { ...host, identity, start, beginForcing: force }).finally(endReading);
  } catch (error) {
    const problem = mayRepair ? damageIn(error) : undefined;
    if (problem === undefined) throw error;
    return { identity, problem, damage: error };
  }
  if (mayRepair && isGrowing(config, data)) return await grow(config, data, host);
  if (!hasOldFlags && !data.isForced && (await hasMoved(config, data, host.resolve))) {
    host.events.moved?.(identity, data.recorded().members);
    if (mayRepair) return movedData(config, data, host);
    host.log.warn(MOVED_WITHOUT_AUTO);
  }
  return withSettings(config, data, files);
}

/** A member that was alone usually has no address in its log. It gets one as a moved directory does. */
async function grow(
  config: StartConfig,
  data: DataFiles,
  host: StartHost & { readonly peers: Peers },
): Promise<DataFiles | FormerData> {
  const { identity, moved } = movedData(config, data, host);
  host.peers.search(new AutoStart(config, { identity, moved }, host));
  await awaitEmptySeeds(config, identity, { ...waitOptions(host), access: { ...host.access, runtime: host.runtime } });
  const { from, to } = moved.mover;
  return from.join() === to.join() ? withSettings(config, { ...data, identity }, host.files) : { identity, moved };
}

/**
 * Some damaged pages crash the process instead of causing an error. Too little memory does so, too, and then on all
 * members. So the files count as damaged only while the cluster has a leader without them.
 */
async function keepsCrashing(
  config: StartConfig,
  identity: MemberIdentity,
  { files, access }: StartHost,
): Promise<boolean> {
  if (interruptedReadings(dataLayout(config), files) < CRASHES_MAX) return false;
  const answers = await askKnownPeers(config, { identity, members: identity.firstMembers, access });
  return answers.some(({ report }) => report?.type === "member" && report.hasLeader && isSameEpoch(report, identity));
}

function search(newcomer: AutoStart, host: StartHost, { processId }: Peers): Promise<Bootstrapped> {
  host.events.waiting?.();
  return newcomer.run({ ...host.access, runtime: host.runtime, isNewcomer: true }, { ...waitOptions(host), processId });
}

function waitOptions({ events, log }: StartHost): StartEvents & WaitOptions {
  return { ...events, log, onWaiting: events.step ?? (() => undefined) };
}

/** Decides which member this is. The peer port opens on the way, because first members ask each other. */
async function findIdentity(config: StartConfig, host: StartHost): Promise<Omit<OpenedMember, "data">> {
  const { runtime, files, resolve, log, events, resources } = host;
  const access = { ...host.access, runtime };
  const ask = askBy({ ...access, isNewcomer: true });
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
  if (newcomer !== undefined) return { ...(await search(newcomer, host, peers)), peers };
  if (start === "first" && config.initialCluster.length > 1) events.waiting?.();
  const polling = { ask: askMemberBy(ask), clock: runtime.clock };
  if (start === "restart") return { identity: expected, start, peers };
  const place = start === "first" ? await awaitFirstStart(config, waitOptions(host), polling) : expected;
  const identity = { ...place, peerUrls: config.initialAdvertisePeerUrls };
  writeIdentity(dataLayout(config).identity, identity, files);
  return { identity, start, peers };
}
