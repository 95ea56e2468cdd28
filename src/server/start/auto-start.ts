// Starts a member with --initial-cluster-state=auto that can't simply restart: its directory is empty, it was removed,
// its data is corrupt or has diverged ("forked"), or its address has changed ("moved"). It polls its peers in rounds
// until the rules in db/join give it an identity. A "seed" is a member that is listed in --initial-cluster.

import { assert } from "../../base/index.ts";
import type { FileSystem } from "../../db/adapters/files/index.ts";
import type { Runtime } from "../../db/adapters/peers/index.ts";
import {
  type Announcement,
  type EmptyReport,
  isSameEpoch,
  type MovedReport,
  Newcomer,
  type Peer,
  peerClusterId,
  type Resumption,
  type WaitCause,
} from "../../db/join/index.ts";
import { type FoundPlace, findCluster, idText, type RepairKind } from "../../db/member/index.ts";
import type { StartConfig } from "../config/start-config.ts";
import {
  type ClusterOrigin,
  clusterOriginOf,
  dataLayout,
  deleteProvisionalId,
  ensureProvisionalId,
  type MemberIdentity,
  MemberRecord,
  unstartedMember,
} from "../identity/index.ts";
import {
  announce,
  createMemberQuery,
  createPeerQuery,
  type PeerAccess,
  requestJoin,
  toPeerReport,
} from "../peers/index.ts";
import { forkedWait } from "./forked.ts";
import { deleteOldCopies, type FormerData, type Obstacle, Replacement } from "./replacement.ts";
import { type Wait, type WaitOptions, WaitReporter } from "./wait-reporter.ts";

/** A shorter wait is normal, and isn't logged. It includes the time for which a seed listens before it bootstraps. */
const QUIET_MS = 5000;

/** The number of earlier member ids that the identity file remembers. */
const FORMER_IDS_MAX = 16;

/** Stands for a cluster id or member id that isn't known yet. */
const UNKNOWN_ID = 0n;

const ADVICE: Readonly<Record<Exclude<WaitCause, "forked">, string>> = {
  silent:
    "no response from peers that may have data. A new cluster is bootstrapped only when all members of " +
    "--initial-cluster are running with the same secret or CA",
  "two-clusters":
    "the peers belong to different clusters. Stop the members of the wrong cluster, or correct --initial-cluster",
  "other-token":
    "the peers belong to a cluster with another --initial-cluster-token. To join it, give this member that token. For a separate cluster, correct --initial-cluster",
  "other-epoch":
    "the peers belong to a different cluster than this member's data, or used --force-new-cluster or changed their " +
    "addresses without this member. To join them, restart this member with an empty data directory. " +
    "Otherwise stop them, or correct --initial-cluster",
  moved:
    "the directory may be a copy, so this member waits for a leader, or for all voters to respond at new addresses. " +
    "If this is the member's only directory, start it once with --initial-cluster-state=existing, and run " +
    "keelson member update. If it is a copy for a separate cluster, add --force-new-cluster",
  "no-leader":
    'the cluster has no leader that this member can reach, so it cannot join. Start the other members. If a majority is permanently lost, see "Recover without a majority" in docs/operate/backup.md',
  "leader-without-auto":
    "the leader does not run with --initial-cluster-state=auto. Restart it with that flag, or use keelson member add and --initial-cluster-state=existing",
  "no-cluster":
    "no peer has a cluster to join. Only members of --initial-cluster can bootstrap a new cluster, and " +
    "only with empty data directories",
  unconfirmed:
    "all peers are empty, but have not confirmed the members of the new cluster. They must have the same " +
    "--initial-cluster, with a separate process at each URL, and must be able to reach each other",
};

/** The default fields of the identity in a new data directory. */
const NEW_IDENTITY = { firstMembers: [], foundMembers: [], logCreated: false, removed: false } as const;

interface AutoStartPorts {
  readonly runtime: Runtime;
  readonly files: FileSystem;
}

/**
 * Why a round ended without a decision. "mount" is the wait for the disk of --wal-dir. "surplus", "refused" and
 * "unanswered" are outcomes of a join request.
 */
export type UndecidedCause =
  WaitCause | NonNullable<Obstacle["cause"]> | "mount" | "surplus" | "refused" | "unanswered";

/** The outcomes of the rounds, for an observer. */
export interface AutoStartEvents {
  /** Called after a round without a decision. `own` is this member's report, if its directory is empty. */
  undecided?(cause: UndecidedCause, own: EmptyReport | undefined): void;
  /** Called when the member's cluster and id are decided, before they are persisted. */
  decided?(place: FoundPlace): void;
  /** Called when startup has made an automatic repair. */
  repaired?(kind: RepairKind): void;
}

/** A member whose identity is on disk. */
export interface Identified {
  readonly record: MemberRecord;
  /**
   * How the member starts: with an existing identity, as an initial member of a new cluster, or by joining one. A
   * restart ignores the flags about the initial cluster.
   */
  readonly start: "restart" | "first" | "join";
}

interface RunOptions extends Required<WaitOptions>, AutoStartEvents {
  /** The random id of this process, with which the leader verifies that the advertised URLs lead here. */
  readonly processId: bigint;
}

export class AutoStart {
  readonly #ports: AutoStartPorts;
  readonly #config: StartConfig;
  /** The state machine that decides from the peers' reports whether to bootstrap, join, resume or wait. */
  readonly #newcomer: Newcomer;
  /** The old data in the directory, or undefined if the directory is empty. */
  readonly #former: FormerData | undefined;
  /**
   * A placeholder identity for the peer port, which accepts no Raft connections yet. It has the random id of an empty
   * directory, or the id of the former member. A forked member keeps its real identity, and reports it.
   */
  readonly identity: MemberIdentity;

  /** The caller must have locked the directory, and closed the files of `former`. */
  constructor(config: StartConfig, former: FormerData | undefined, ports: AutoStartPorts) {
    // An empty directory gets a random member id, which is persisted before any peer sees it.
    const randomId =
      former === undefined ? ensureProvisionalId(dataLayout(config), ports.files, ports.runtime) : undefined;
    const { name, initialAdvertisePeerUrls: peerUrls, initialCluster: seeds, initialClusterToken: token } = config;
    const { record, moved } = former ?? {};
    const identity = record?.identity;
    const mayStillBeMember = identity !== undefined && !identity.removed;
    this.#ports = ports;
    this.#config = config;
    this.#former = former;
    this.#newcomer = new Newcomer(
      {
        id: randomId,
        name,
        peerUrls,
        seeds,
        token,
        explicitToken: config.isTokenExplicit === true ? token : undefined,
        formerClusterId: identity?.clusterId,
        wasLearner: identity?.isLearner,
        former: mayStillBeMember ? { ...identity, moved } : undefined,
      },
      ports.runtime.clock.now(),
    );
    if (identity !== undefined) this.#addRecordedPeers(identity);
    // There is neither a random id nor a former one if the identity file is corrupt.
    const memberId = randomId ?? identity?.memberId ?? UNKNOWN_ID;
    this.identity = identity?.forked ? identity : { ...NEW_IDENTITY, clusterId: UNKNOWN_ID, memberId };
  }

  /** Adds the peers in the former member's identity file to those that are polled. */
  #addRecordedPeers(identity: MemberIdentity): void {
    if (identity.removed) return;
    // If the address has changed, or the cluster was ever forced or moved, this directory may be a copy. The recorded
    // peers may then be the original's.
    const hasSameUrls = identity.peerUrls?.join() === this.#config.initialAdvertisePeerUrls.join();
    const wasForcedOrMoved = identity.epoch !== undefined;
    if (!hasSameUrls || wasForcedOrMoved) return;
    for (const member of [...identity.firstMembers, ...identity.foundMembers]) {
      if (member.id !== identity.memberId) this.#newcomer.heardOf(member);
    }
  }

  /** The report for polling peers while this member's directory is empty. */
  get report(): EmptyReport | undefined {
    return this.#newcomer.report;
  }

  /** The report for polling peers if this member's address has changed. */
  get moved(): MovedReport | undefined {
    return this.#newcomer.moved;
  }

  /** Handles a peer's announcement of its address, so that later rounds poll that peer too. */
  announced(announcement: Announcement): void {
    this.#newcomer.announced(announcement);
  }

  /**
   * Finds the member's identity and persists it, without a timeout. The peer port must be open. Rejects with
   * FormerData.damage if the data is corrupt and there is no peer to recover from, or with DirectoryChangedError.
   */
  async run(access: PeerAccess, options: RunOptions): Promise<Identified> {
    const { files } = this.#ports;
    const layout = dataLayout(this.#config);
    const { problem } = this.#former ?? {};
    if (problem !== undefined)
      options.log.warn({ problem }, "this member does not vote until the cluster has determined whether to replace it");
    const origins = new Map<bigint, ClusterOrigin>();
    const ports = { files, clock: this.#ports.runtime.clock, log: options.log };
    const replacement = this.#former === undefined ? undefined : new Replacement(this.#config, this.#former, ports);
    const place = await this.#find(access, options, { origins, replacement });
    options.requireUnchanged();
    // Only a Resumption has a `type`. It lets a moved member keep its id and its data.
    const isResumption = "type" in place;
    if (isResumption) return this.#resume(place, options);
    options.decided?.(place);
    const { how, clusterId, replaces, firstMembers } = place;
    if (how === "admitted")
      options.log.info({ cluster: idText(clusterId), replaces: replaces && idText(replaces) }, "joined the cluster");
    if (place.warning !== undefined) options.log.warn(place.warning);
    const origin = origins.get(peerClusterId(place));
    const identity = identityAt(place, {
      origin,
      peerUrls: this.#config.initialAdvertisePeerUrls,
      former: this.#former,
    });
    await replacement?.clearDirectory();
    if (problem !== undefined) options.repaired?.("member-replaced");
    const record = MemberRecord.create(layout.identity, identity, files);
    deleteProvisionalId(layout, files);
    if (replacement !== undefined) await deleteOldCopies(this.#config, ports);
    return { record, start: firstMembers.length > 0 ? "first" : "join" };
  }

  /**
   * Polls the peers until there is a decision. Fills `origins` for each cluster that responds. An origin holds facts
   * that a joining member can't learn from the log, such as the backup that the cluster was restored from.
   */
  #find(
    access: PeerAccess,
    options: RunOptions,
    { origins, replacement }: { origins: Map<bigint, ClusterOrigin>; replacement: Replacement | undefined },
  ): Promise<FoundPlace | Resumption> {
    const { clock } = this.#ports.runtime;
    const { processId } = options;
    const { problem, damage, moved } = this.#former ?? {};
    const { name, initialCluster } = this.#config;
    const { removed, forked } = this.#former?.record?.identity ?? {};
    // A forked member only asks to join after an operator has removed it.
    const wasRemoved = removed || forked;
    const isSeed = initialCluster.some((seed) => seed.name === name);
    const ask = createMemberQuery(createPeerQuery(access));
    const reporter = new WaitReporter(options, { quietMs: QUIET_MS, clock });
    const reportWait = (peers: readonly Peer[], reason: WaitReason): void =>
      reporter.waits(describeWait(peers, reason, problem));
    // Persist the learner role. The leader forgets it when it removes the former id, and this member may restart before
    // it has a new id.
    const rememberRole = (): void => {
      if (this.#newcomer.isLearner) this.#former?.record?.foundLearner();
    };
    return findCluster(this.#newcomer, this.identity.memberId, {
      clock,
      async ask(peer) {
        const answer = await ask(peer);
        const report = toPeerReport(answer);
        if (report?.type === "member") origins.set(peerClusterId(report), clusterOriginOf(answer));
        // Moved members poll only the seeds at first, so a moved member that isn't a seed must tell them its address.
        const hasMovedWithUs = moved !== undefined && report?.type === "moved" && isSameEpoch(report, moved);
        if (hasMovedWithUs && !isSeed) await announce(peer, { name, peerUrls: moved.mover.to }, access);
        return report;
      },
      async mayJoin() {
        options.requireUnchanged();
        rememberRole();
        const obstacle = await replacement?.obstacle();
        options.requireUnchanged();
        if (obstacle === undefined) return true;
        // The only obstacle without a cause is the wait for a mount.
        options.undecided?.(obstacle.cause ?? "mount", undefined);
        reportWait([], obstacle);
        return false;
      },
      requestJoin: (leader, request) => requestJoin(leader, { ...request, processId, wasRemoved }, access),
      waits: (cause, peers) => {
        options.requireUnchanged();
        rememberRole();
        const needsPeerToRecover = damage !== undefined && !replacement?.awaitsMount;
        if (needsPeerToRecover && this.#newcomer.isAlone(clock.now())) throw damage;
        options.undecided?.(cause, this.report);
        if (cause === "forked") reporter.waits(forkedWait(this.#config, this.identity));
        else reportWait(peers, { advice: ADVICE[cause] });
      },
      refused: (leader, refusal) => {
        if (refusal === undefined) {
          options.undecided?.("unanswered", this.report);
          reportWait([leader], { advice: "the leader did not respond to the join request" });
          return;
        }
        const advice = `the leader rejected the join request: ${refusal.reason}`;
        if (refusal.isSurplus) {
          options.undecided?.("surplus", this.report);
          reportWait([leader], { cause: "surplus", advice, step: "it was removed, and its cluster has enough voters" });
          return;
        }
        options.undecided?.("refused", this.report);
        reportWait([leader], { advice });
      },
    });
  }

  /** Records that a moved member continues at its new address, with its id and its data. */
  #resume(resumption: Resumption, { log, repaired }: RunOptions): Identified {
    const record = this.#former?.record;
    assert(record !== undefined, "only a member with an identity can change its peer URLs");
    record.resumed(resumption, this.#config.initialAdvertisePeerUrls);
    if (resumption.relocation === undefined) {
      log.info("the cluster has recorded the new peer URLs of this member");
    } else {
      log.warn("all voters have moved; continuing at the new peer URLs, isolated from any members at the old URLs");
      repaired?.("addresses");
    }
    return { record, start: "restart" };
  }
}

interface WaitReason extends Partial<Pick<Wait, "cause" | "step">> {
  readonly advice: string;
}

/** Describes a wait for `peers`. `problem` says what is wrong with the member's old data, if anything. */
function describeWait(peers: readonly Peer[], { cause, step, advice }: WaitReason, problem: string | undefined): Wait {
  const names = peers.map(({ name }) => name || "a peer").join(", ");
  const defaultStep = peers.length > 0 ? `it has no cluster yet, and is waiting for ${names}` : "it has no cluster yet";
  const explanation = problem === undefined ? advice : `${problem}; ${advice}`;
  return {
    cause,
    step: step ?? defaultStep,
    peers: peers.map(({ name, peerUrls }) => `${name}=${peerUrls.join()}`).join(),
    message: `waiting to bootstrap or join a cluster: ${explanation}`,
  };
}

/** Builds the identity to persist for a member that has bootstrapped or joined a cluster. */
function identityAt(
  place: FoundPlace,
  {
    origin,
    peerUrls,
    former,
  }: { origin: ClusterOrigin | undefined; peerUrls: readonly string[]; former: FormerData | undefined },
): MemberIdentity {
  let identity: MemberIdentity = {
    ...NEW_IDENTITY,
    ...origin,
    clusterId: place.clusterId,
    memberId: place.memberId,
    firstMembers: place.firstMembers.map(unstartedMember),
    foundMembers: place.foundMembers.map(unstartedMember),
    peerUrls,
  };
  const previous = former?.record?.identity;
  if (previous !== undefined) {
    // `formerIds` is absent until the first replacement is recorded.
    const formerIds = [...(previous.formerIds ?? []), previous.memberId];
    identity = { ...identity, formerIds: formerIds.slice(-FORMER_IDS_MAX) };
  }
  if (former?.lacksLog) identity = { ...identity, beganWithoutLog: true };
  const bootstrapsCluster = place.how === "begin";
  if (!bootstrapsCluster) identity = { ...identity, catchingUp: true };
  return identity;
}
