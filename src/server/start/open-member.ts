// The start of a member up to startMember: it finds the member's identity, and opens its peer port and its files.
//
// The order of these steps decides what a crash leaves behind. So they reach the clock, sockets and files only through
// a StartHost, and src/lab/engine runs them under faults.

import path from "node:path";
import { standingOf } from "../../db/join/index.ts";
import { idText } from "../../db/member/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import type { StartConfig } from "../config/start-config.ts";
import {
  DamagedIdentityError,
  dataLayout,
  forgetDrawnId,
  type MemberIdentity,
  MemberRecord,
  requireUnused,
} from "../identity/index.ts";
import { askBy, askMemberBy } from "../peers/index.ts";
import { Peers } from "../peers/peers.ts";
import type { DataFiles } from "../storage/data-files.ts";
import { AutoStart, type Identified } from "./auto-start.ts";
import { awaitFirstStart } from "./await-first-start.ts";
import { bootstrap, requireOwnSeed } from "./bootstrap.ts";
import { DOUBTS } from "./doubts.ts";
import { awaitChoice } from "./forked.ts";
import { openData } from "./open-data.ts";
import { deleteOldCopies, type FormerData } from "./replacement.ts";
import { type StartHost, type WaitingHost, withWaits } from "./start-host.ts";

export interface OpenedMember extends Pick<Identified, "start"> {
  /** As it is on disk when the member starts. */
  readonly identity: MemberIdentity;
  readonly peers: Peers;
  readonly data: DataFiles;
}

type Listening = Identified & { readonly peers: Peers };

/**
 * Resolves when the member can start, however long its peers take. The caller has locked the directories. Throws
 * ServerConfigError for the peer port and for flags that don't fit the cluster, the errors of `openDataFiles`, and
 * DirectoryChangedError if the start must begin again.
 */
export async function openMember(config: StartConfig, host: StartHost): Promise<OpenedMember> {
  // A killed process may have renamed its identity into place without a sync. If this start relied on that file, a
  // power loss could leave a log without an identity.
  const { member } = dataLayout(config);
  for (const directory of [member, path.dirname(member)]) host.files.sync(directory);
  await deleteOldCopies(config, host);
  const { peers, ...first } = await findIdentity(config, host);
  for (let found: Identified = first; ; ) {
    const resources = host.resources.use(new AsyncDisposableStack());
    const waiting = withWaits(config, host);
    const opened = await openData(config, found, { ...waiting, resources, peers });
    if (opened !== "reopen" && "storage" in opened) {
      peers.identify(found.record);
      return { identity: found.record.identity, start: found.start, peers, data: opened };
    }
    await resources.disposeAsync();
    if (opened === "reopen") continue;
    const newcomer = new AutoStart(config, opened, host);
    peers.search(newcomer);
    found = await search(newcomer, waiting, peers);
  }
}

/** Decides which member this is. The peer port opens on the way, because members without an identity ask each other. */
async function findIdentity(config: StartConfig, host: StartHost): Promise<Listening> {
  const isAuto = config.initialClusterState === "auto";
  const stored = readStored(config, host);
  if (stored === undefined)
    return await (isAuto ? findPlace(config, undefined, host) : takePlace(config, withWaits(config, host)));
  if (isAuto) forgetDrawnId(dataLayout(config), host.files);
  const { record } = stored;
  if (record === undefined) return await findPlace(config, stored, host);
  const { identity } = record;
  const standing = standingOf(identity, config);
  if ((standing === "forked" || standing === "unfit") && !config.forceNewCluster) record.startedWithoutForce();
  switch (standing) {
    case "removed":
      if (!isAuto) throw removedError(config, identity);
      return await findPlace(config, { record }, host);
    case "forked":
      return await (isAuto
        ? findPlace(config, { record }, host)
        : standAside(config, identity, withWaits(config, host)));
    case "unfit":
      return await findPlace(config, { record, problem: identity.unfit && DOUBTS[identity.unfit] }, host);
    case "forcing":
    case "restart":
      return await keepPlace(config, record, withWaits(config, host));
  }
}

/** Undefined: the directory has no identity. Throws DamagedIdentityError unless the member can be replaced. */
function readStored(config: StartConfig, { files }: StartHost): FormerData | undefined {
  try {
    const record = MemberRecord.open(dataLayout(config).identity, files);
    return record && { record };
  } catch (error) {
    const mayReplace = config.initialClusterState === "auto" && !config.forceNewCluster;
    if (!(error instanceof DamagedIdentityError && mayReplace)) throw error;
    return { record: undefined, problem: error.message, damage: error };
  }
}

async function keepPlace(config: StartConfig, record: MemberRecord, host: WaitingHost): Promise<Listening> {
  const peers = await listen(config, host, { identity: record.identity });
  host.waits.requireUnchanged();
  return { record, start: "restart", peers };
}

/** The peer port stays open, so that the leader learns of the fork. */
async function standAside(config: StartConfig, identity: MemberIdentity, host: WaitingHost): Promise<never> {
  await listen(config, host, { identity });
  host.events.waiting?.();
  return await awaitChoice(config, identity, { ...host.waits, clock: host.runtime.clock });
}

/** With `auto`, the peers decide. */
async function findPlace(config: StartConfig, former: FormerData | undefined, host: StartHost): Promise<Listening> {
  if (former === undefined) requireUnused(config, dataLayout(config), host.files);
  const newcomer = new AutoStart(config, former, host);
  const waiting = withWaits(config, host);
  await requireOwnSeed(config, host.resolve);
  host.events.unidentified?.();
  const peers = await listen(config, host, { identity: newcomer.identity, newcomer });
  return { ...(await search(newcomer, waiting, peers)), peers };
}

/** Without `auto`, the flags describe the place of an empty directory, and the peers only confirm it. */
async function takePlace(config: StartConfig, host: WaitingHost): Promise<Listening> {
  const { runtime, files, resolve, events } = host;
  const ask = askBy({ ...host.access, runtime, isNewcomer: true });
  const expected = await bootstrap(config, { ask, files, resolve });
  events.unidentified?.();
  const isFirstStart = config.initialClusterState === "new";
  const peers = await listen(config, host, { identity: expected, isFirstStart });
  if (isFirstStart && config.initialCluster.length > 1) events.waiting?.();
  const polling = { ask: askMemberBy(ask), clock: runtime.clock };
  const place = isFirstStart ? await awaitFirstStart(config, host.waits, polling) : expected;
  const identity = { ...place, peerUrls: config.initialAdvertisePeerUrls };
  const record = MemberRecord.create(dataLayout(config).identity, identity, files);
  return { record, start: isFirstStart ? "first" : "join", peers };
}

function search(newcomer: AutoStart, host: WaitingHost, { processId }: Peers): Promise<Identified> {
  host.events.waiting?.();
  return newcomer.run({ ...host.access, runtime: host.runtime, isNewcomer: true }, { ...host.waits, processId });
}

async function listen(
  config: StartConfig,
  host: StartHost,
  {
    identity,
    isFirstStart = false,
    newcomer,
  }: { identity: MemberIdentity; isFirstStart?: boolean; newcomer?: AutoStart },
): Promise<Peers> {
  const peers = await Peers.listen(config, {
    identity,
    isFirstStart,
    newcomer,
    access: { ...host.access, runtime: host.runtime },
    log: host.log,
    onRoundTrip: (peer, seconds) => host.events.roundTrip?.(peer, seconds),
    answerPage: (url) => host.answerPage?.(url),
  });
  host.resources.defer(() => peers.close());
  return peers;
}

function removedError(config: StartConfig, { memberId, clusterId }: MemberIdentity): ServerConfigError {
  return new ServerConfigError(
    `member ${idText(memberId)} was removed from cluster ${idText(clusterId)}; to join again, empty ${dataLayout(config).member}, run keelson member add, and start with --initial-cluster-state=existing`,
  );
}
