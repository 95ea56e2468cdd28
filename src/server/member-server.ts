// Starts a member from its parts, ports, files, replica, peers and API, and stops them in order.

import { existsSync } from "node:fs";
import type { AccessEvent } from "../db/api/index.ts";
import { RESTORED, type Replica, type StateHash } from "../db/replica/index.ts";
import { importEtcdData } from "./backup/restore-etcd.ts";
import {
  type AskPeers,
  askBy,
  askMemberBy,
  awaitBeginning,
  beginReading,
  bootstrap,
  dataLayout,
  lockData,
  type MemberIdentity,
  markCaughtUp,
  markRemoved,
  type PeerAccess,
  writeIdentity,
} from "./bootstrap/index.ts";
import { ClientApi, type ClientPorts, requireUsableJwt } from "./client-api.ts";
import type { ServerConfig } from "./config/server-config.ts";
import { idText } from "./ids.ts";
import type { Logger } from "./log/log.ts";
import { alarmLog } from "./member/alarm-log.ts";
import { startAutoCompaction } from "./member/auto-compaction.ts";
import { type End, Ending } from "./member/ending.ts";
import { FirstCatchUp } from "./member/first-catch-up.ts";
import { hastenFirstElection } from "./member/first-election.ts";
import { handOver } from "./member/hand-over.ts";
import { checkHashes } from "./member/hash-check.ts";
import { publish } from "./member/publish.ts";
import { ReplicaLoop } from "./member/replica-loop.ts";
import { ReplicatedMember } from "./member/replicated-member.ts";
import { defragmentAfterStart } from "./member/start-defragment.ts";
import { createMetrics, figuresOf } from "./metrics/measure-member.ts";
import type { MemberMetrics } from "./metrics/member-metrics.ts";
import { Peers } from "./peers/peers.ts";
import { openPorts } from "./ports/ports.ts";
import { notifyServiceManager } from "./process/service-manager.ts";
import { firstStartWarnings, restartWarnings } from "./start-warnings.ts";
import { type DataFiles, openDataFiles } from "./storage/data-files.ts";
import { measureSecurity, Security } from "./tls/index.ts";
import { Activity } from "./ui/activity.ts";
import { ClusterView } from "./ui/cluster-view.ts";
import { Recorder } from "./ui/recorder.ts";

/** Events of a member, for the program that started it. Ids in hexadecimal. */
export interface ServerNews {
  started(member: string, clientPorts: readonly number[]): void;
  /** "0": no leader. */
  leader(member: string, term: number): void;
  /** The cluster has a leader, and knows this member. */
  ready(): void;
}

export interface StartOptions {
  readonly news: ServerNews;
  readonly log: Logger;
  /** Log lines dropped since the start; for the metrics. */
  readonly droppedLogLines: () => number;
  /** See MemberLog.accessed. */
  readonly accessed?: ((event: AccessEvent) => void) | undefined;
  /** The version of this program. */
  readonly version: string;
}

const CUT_READING =
  "the previous start crashed while it read the data files. If this happens again, the store is damaged: replace this member, and check " +
  "the disk";

/** How long calls in flight may take when the member stops. */
const DRAIN_MS = 500;
/** A member whose files are missing waits this many election timeouts to learn of its removal. */
const REMOVAL_TIMEOUTS = 3;

/** A running member. */
export interface MemberServer {
  readonly member: ReplicatedMember;
  /** The client ports, in the order of --listen-client-urls. */
  readonly clientPorts: readonly number[];
  /** Resolves when the member has stopped by itself. */
  readonly ended: Promise<End>;
  /** Shuts down cleanly: transfers leadership, answers the calls in flight, writes everything to disk, closes the files. */
  stop(): Promise<void>;
}

/**
 * Starts a member. Resolves when it serves clients, which may be before there is a leader. Throws ServerConfigError for ports, the data
 * directory, and flags that don't fit the cluster; and the errors of src/db/wal for files that can't be used.
 */
export async function startMember(config: ServerConfig, options: StartOptions): Promise<MemberServer> {
  const { log, news } = options;
  const parts = new AsyncDisposableStack();
  try {
    await requireUsableJwt(config);
    const security = await Security.open(config, log);
    parts.defer(() => security.close());
    const ask = askBy(security.peers);
    const ports = await openPorts(config, security, parts);
    const metrics = createMetrics(options);
    measureSecurity(metrics.registry, security);
    const api = new ClientApi({ config, ports, metrics, log, accessed: options.accessed });
    const layout = dataLayout(config);
    if (existsSync(layout.identity)) api.delayHandshakes(); // reading the data may take long
    const lock = await lockData(layout);
    parts.defer(() => lock.release());
    const onCopying = (): void => api.reportStep("opening the data of an etcd member", { isLong: true });
    await importEtcdData(config, { layout, ask, log, onWaiting: onCopying });
    const { identity: expected, start } = await bootstrap(config, { ask });
    if (start !== "restart") for (const warning of firstStartWarnings(config)) log.warn(warning);
    const ending = new Ending(log);
    const isFirstStart = start === "first";
    const peers = await Peers.listen(config, { identity: expected, isFirstStart, access: security.peers, ask, log });
    parts.defer(() => peers.close());
    const identity = isFirstStart
      ? await awaitBeginning(
          config,
          { log, onWaiting: (...step) => api.reportStep(...step) },
          { ask: askMemberBy(ask) },
        )
      : expected;
    if (start !== "restart") writeIdentity(layout.identity, identity);
    api.reportStep("opening its data", { isLong: false });
    const reading = beginReading(layout);
    if (reading.wasCut) log.warn({ store: layout.store }, CUT_READING);
    const files = await openDataFiles(
      config,
      { layout, identity },
      {
        engineFailed: (error) => ending.fail(error),
        engineCommitted: (seconds) => metrics.engineCommit.observe(seconds),
      },
    ).finally(reading.end);
    parts.defer(() => files.disk.close());
    parts.defer(() => files.engines.close());
    logStart(log, { config, identity, isRestart: start === "restart", files });
    const running = run({
      config,
      isFirstStart,
      ask,
      access: security.peers,
      version: options.version,
      identity,
      files,
      peers,
      ports,
      log,
      api,
      metrics,
      news,
      ending,
      firstCatchUp: identity.catchingUp && new FirstCatchUp(config),
      caughtUp: () => markCaughtUp(layout.identity),
      markRemoved: once(() => markRemoved(layout.identity)),
    });
    news.started(idText(identity.memberId), ports.clients.ports);
    let stopping: Promise<void> | undefined;
    const stop = (): Promise<void> => {
      // A store that has failed never finishes closing.
      stopping ??= running.stop().then(() => Promise.race([parts.disposeAsync(), ending.failed]));
      return stopping;
    };
    const endedAndStopped = ending.ended.then(async (why) => {
      if (why === "removed") await stop(); // after a failure nothing is known for certain: nothing more is written
      return why;
    });
    return { member: running.member, clientPorts: ports.clients.ports, ended: endedAndStopped, stop };
  } catch (error) {
    await parts.disposeAsync();
    throw error;
  }
}

function once(act: () => void): () => void {
  let isDone = false;
  return () => {
    if (isDone) return;
    isDone = true;
    act();
  };
}

interface Running {
  readonly member: ReplicatedMember;
  stop(): Promise<void>;
}

interface RunParts {
  readonly config: ServerConfig;
  readonly isFirstStart: boolean;
  readonly ask: AskPeers;
  readonly access: PeerAccess;
  readonly version: string;
  readonly identity: MemberIdentity;
  readonly files: DataFiles;
  readonly peers: Peers;
  readonly ports: ClientPorts;
  readonly log: Logger;
  readonly api: ClientApi;
  readonly metrics: MemberMetrics;
  readonly news: ServerNews;
  readonly ending: Ending;
  /** Undefined: the member caught up before this start. */
  readonly firstCatchUp: FirstCatchUp | undefined;
  /** Records the end of `firstCatchUp`. */
  readonly caughtUp: () => void;
  /** Records that the log has removed this member. */
  readonly markRemoved: () => void;
}

function run(parts: RunParts): Running {
  const { config, identity, files, peers, ports, api, log, metrics, access, firstCatchUp, ending } = parts;
  const { replica, disk, engines } = files;
  const logAlarms = alarmLog(replica, config, log);
  const activity = new Activity();
  const recorder = new Recorder();
  const loop: ReplicaLoop = new ReplicaLoop(
    replica,
    {
      send: (messages) => {
        recorder.sent(messages);
        peers.send(messages);
      },
      disk,
      deliver: (effects) => {
        if (effects.membersChanged) peers.membersChanged();
        if (effects.alarmsChanged) logAlarms();
        member.deliver(effects);
        activity.look(replica);
        recorder.look(replica);
        if (effects.storeReplaced)
          log.info({ revision: replica.watchable.store.revision }, "installed a snapshot from the leader");
        if (!effects.removed) return;
        ending.removed();
        parts.markRemoved();
      },
      fail: (error) => {
        const hasPeers = replica.members().some(({ id }) => id !== identity.memberId);
        ending.failUnlessRemoved(error, { removalMs: hasPeers ? REMOVAL_TIMEOUTS * config.electionTimeoutMs : 0 });
      },
      observeAppend: (seconds) => {
        metrics.walSync.observe(seconds);
        activity.synced(seconds);
      },
      observeSlow: (ms) => {
        metrics.slowApplies.inc();
        log.warn({ ms: Math.round(ms) }, "applying requests took too long; other requests had to wait");
      },
      observeLateTick: (ms) => {
        if (replica.role !== "leader") return;
        metrics.heartbeatFailures.inc();
        log.warn(
          { ms: Math.round(ms) },
          "a heartbeat was late: the machine, or this process, is overloaded or was suspended",
        );
      },
    },
    { tickMs: config.heartbeatIntervalMs, slowMs: config.warningApplyMs },
  );
  const member = new ReplicatedMember(
    { ...identity, replica, engine: engines, connections: peers, firstCatchUp },
    loop,
    config,
  );
  metrics.readFrom(() => figuresOf({ member, replica, peers }));
  const view = new ClusterView({ config, member, replica, activity, recorder, access, version: parts.version });
  api.serve({ member, activity, recorder, view });
  peers.connect(identity, {
    received: (message) => {
      recorder.received(message);
      return loop.handle((now) => replica.receive(message, now));
    },
    roundTrip: (peer, seconds) => metrics.roundTrip.observe({ To: peer }, seconds),
    members: () => replica.members(),
    clusterVersion: () => replica.clusterVersion,
    connected: (peer, version) => void loop.handle((now) => replica.peerConnected(peer, version, now)),
    died: (peer) => void loop.handle((now) => replica.peerDied(peer, now)),
    wasRemoved: (id) => replica.wasRemoved(id),
    // Believed only if no leader can confirm it. Nothing is written to disk for it.
    removed: () => {
      if (replica.leader === undefined || ending.awaitsRemoval) ending.removed();
    },
    isBlank: () => replica.term <= (identity.backup === undefined ? 0 : RESTORED.term),
    stateHashes: () => replica.stateHashes(),
    shown: (url) => view.answer(url),
    handOver: (target) => loop.handle((now) => replica.transferLeadership(target, now)),
  });
  const seconds = setInterval(() => activity.endSecond(connectedTo(replica, peers)), 1000);
  const background = startBackground(parts, member);
  const electionTicks = Math.ceil(config.electionTimeoutMs / config.heartbeatIntervalMs);
  hastenFirstElection(replica, loop, { electionTicks, isFirstStart: parts.isFirstStart });
  return {
    member,
    async stop() {
      background.stop();
      clearInterval(seconds);
      for (const listeners of [ports.clients, ports.metrics]) listeners.stop();
      await handOver({ replica, connections: peers, moveLeader: (to) => member.cluster.moveLeader(to), log });
      await api.close({ graceMs: DRAIN_MS });
      member.stop();
      loop.handle((now) => replica.flush(now));
      await loop.idle();
      loop.end();
      peers.close();
    },
  };
}

/** The other members that respond, by their ids. */
function connectedTo(replica: Replica, peers: Peers): readonly string[] {
  const connected = replica.members().filter(({ id }) => peers.activeSince(id) !== undefined);
  return connected.map(({ id }) => idText(id));
}

/** Catches up if the member never has, publishes it, and reports that it is ready. */
async function becomeReady(parts: RunParts, member: ReplicatedMember, signal: AbortSignal): Promise<void> {
  const { config, log, news, firstCatchUp } = parts;
  if (firstCatchUp !== undefined) {
    log.info("catching up with the cluster for the first time; client requests are refused until then");
    await firstCatchUp.run(member, parts.caughtUp, signal);
  }
  const attributes = { name: config.name, clientUrls: config.advertiseClientUrls };
  await publish(member, attributes, signal);
  if (signal.aborted) return;
  log.info(attributes, "ready to serve client requests");
  notifyServiceManager(process.env, log);
  news.ready();
}

function startBackground(parts: RunParts, member: ReplicatedMember): { stop(): void } {
  const { config, ask, log, news, files } = parts;
  const abort = new AbortController();
  becomeReady(parts, member, abort.signal).catch((error) => parts.ending.fail(error));
  const ownHashes = (): readonly StateHash[] => files.replica.stateHashes();
  void checkHashes(member, { everyMs: config.corruptCheckMs, ask, ownHashes, log }, abort.signal);
  void defragmentAfterStart(member, { bytesMin: config.startDefragmentBytesMin, log });
  const stopCompaction = startAutoCompaction(config.autoCompaction, member, (revision, error) => {
    if (error === undefined) log.info({ revision }, "compacted the revision history");
    else log.warn({ revision, error: String(error) }, "cannot compact the revision history");
  });
  const stopTelling = member.onLeaderChange((leader) => {
    news.leader(idText(leader), member.raftTerm);
    if (leader === 0n) log.warn("no leader: requests wait until one is elected");
    else if (leader === member.memberId) log.info({ term: member.raftTerm }, `${idText(leader)} became leader`);
    else log.info({ leader: idText(leader), term: member.raftTerm }, "found the leader");
  });
  return {
    stop() {
      abort.abort();
      stopCompaction();
      stopTelling();
    },
  };
}

interface Started {
  readonly config: ServerConfig;
  readonly identity: MemberIdentity;
  readonly isRestart: boolean;
  readonly files: DataFiles;
}

function logStart(log: Logger, { config, identity, isRestart, files }: Started): void {
  const { recovered, replica } = files;
  const ids = { member: idText(identity.memberId), cluster: idText(identity.clusterId) };
  const urls = {
    peers: config.listenPeerUrls.map(({ url }) => url),
    clients: config.listenClientUrls.map(({ url }) => url),
  };
  log.info({ name: config.name, ...ids, ...urls }, isRestart ? "restarting member" : "starting member");
  if (isRestart)
    log.info(
      { applied: replica.appliedIndex, revision: replica.watchable.store.revision },
      "recovered the data from disk",
    );
  if (files.isForced) log.warn("this member is the only one of its cluster now; add the others as new members");
  else if (config.forceNewCluster && isRestart)
    log.warn("--force-new-cluster was obeyed before and is ignored; to use it again, start once without it");
  if (recovered.tornBytes > 0)
    log.warn(
      { bytes: recovered.tornBytes },
      "removed an incomplete write from the end of the log; it was never acknowledged",
    );
  for (const damage of recovered.damagedSnapshots) log.warn({ damage }, "snapshot damaged; using the one before it");
  if (isRestart) for (const warning of restartWarnings(config, identity, replica.members())) log.warn(warning);
}
