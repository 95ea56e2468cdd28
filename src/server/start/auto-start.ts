// The start of a member with --initial-cluster-state=auto that can't simply restart: its directory is empty, or its
// data is removed, damaged, moved or forked. It asks its peers until db/join decides which member it is.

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
  dataLayout,
  ensureDrawnId,
  forgetDrawnId,
  type MemberIdentity,
  MemberRecord,
  originOf,
  unstarted,
} from "../identity/index.ts";
import { announce, askBy, askMemberBy, type PeerAccess, reportIn, requestJoin } from "../peers/index.ts";
import { forkedWait } from "./forked.ts";
import { deleteOldCopies, type FormerData, type Obstacle, Replacement } from "./replacement.ts";
import { type Wait, type WaitOptions, WaitReporter } from "./wait-reporter.ts";

/** Includes the time for which a seed listens before it begins. */
const QUIET_MS = 5000;

const FORMER_IDS_MAX = 16;

const ADVICE: Readonly<Record<Exclude<WaitCause, "forked">, string>> = {
  silent:
    "no answer from peers that may have data. A new cluster begins only when all members of --initial-cluster run, with the same secret or CA",
  "two-clusters":
    "the peers belong to different clusters. Stop the members of the wrong one, or correct --initial-cluster",
  "other-token":
    "the peers belong to a cluster with another --initial-cluster-token. To join it, give this member that token. For a separate cluster, correct --initial-cluster",
  "other-epoch":
    "the peers belong to another cluster than this member's data, or were forced or moved without it. To join them, restart this member with an empty data directory. Otherwise stop them, or correct --initial-cluster",
  moved:
    "the directory may be a copy, so it waits for a leader, or until all voters have moved and answer. If it is the member's only directory, start it once with --initial-cluster-state=existing, and run keelson member update. If it is a copy for a separate cluster, add --force-new-cluster",
  "no-leader":
    'the cluster has no leader that this member can reach, so it cannot join. Start the other members. If a majority is lost for good, see "Recover without a majority" in docs/operate/maintenance.md',
  "leader-without-auto":
    "the leader does not run with --initial-cluster-state=auto. Restart it with that flag, or use keelson member add and --initial-cluster-state=existing",
  "no-cluster":
    "no peer has a cluster to join. Only members of --initial-cluster begin a new one, and only with empty data directories",
  unconfirmed:
    "all peers are empty, but have not confirmed the members of the new cluster. They need the same --initial-cluster, each URL leading to another process, and must all reach each other",
};

/** An identity whose directory is new. */
const UNUSED = { firstMembers: [], foundMembers: [], logCreated: false, removed: false } as const;

interface AutoStartPorts {
  readonly runtime: Runtime;
  readonly files: FileSystem;
}

/** The last three refer to a request to join. */
export type UndecidedCause =
  | WaitCause
  | NonNullable<Obstacle["cause"]>
  | "mount"
  | "surplus"
  | "refused"
  | "unanswered";

/** The outcomes of the rounds, for an observer. */
export interface AutoStartEvents {
  /** A round has decided nothing. */
  undecided?(cause: UndecidedCause, own: EmptyReport | undefined): void;
  /** The member has found its place, which isn't on disk yet. */
  decided?(place: FoundPlace): void;
  /** See MemberObserver.repaired. */
  repaired?(kind: RepairKind): void;
}

/** A member whose identity is on disk. */
export interface Identified {
  readonly record: MemberRecord;
  /** "restart": the identity existed, and the flags about the initial cluster are ignored. */
  readonly start: "restart" | "first" | "join";
}

interface RunOptions extends Required<WaitOptions>, AutoStartEvents {
  /** The id under which the peer port answers the leader's call. */
  readonly processId: bigint;
}

export class AutoStart {
  readonly #ports: AutoStartPorts;
  readonly #config: StartConfig;
  readonly #newcomer: Newcomer;
  /** Undefined: the directory is empty. */
  readonly #former: FormerData | undefined;
  /**
   * A placeholder for the peer port, which accepts no member yet. Its id is the drawn one, or that of the former member.
   * A member that has forked keeps its identity, and reports it.
   */
  readonly identity: MemberIdentity;

  /** The caller has locked the directory, and closed the files of `former`. */
  constructor(config: StartConfig, former: FormerData | undefined, ports: AutoStartPorts) {
    const id = former === undefined ? ensureDrawnId(dataLayout(config), ports.files, ports.runtime) : undefined;
    const { name, initialAdvertisePeerUrls: peerUrls, initialCluster: seeds, initialClusterToken: token } = config;
    const { record, moved } = former ?? {};
    const identity = record?.identity;
    this.#ports = ports;
    this.#config = config;
    this.#former = former;
    this.#newcomer = new Newcomer(
      {
        id,
        name,
        peerUrls,
        seeds,
        token,
        explicitToken: config.isTokenExplicit === true ? token : undefined,
        formerClusterId: identity?.clusterId,
        wasLearner: identity?.isLearner,
        former: identity?.removed === false ? { ...identity, moved } : undefined,
      },
      ports.runtime.clock.now(),
    );
    // After a move, only the seeds are called: the addresses in the identity may be those of the original's peers.
    if (identity?.removed === false && identity.peerUrls?.join() === peerUrls.join() && identity.epoch === undefined)
      for (const member of [...identity.firstMembers, ...identity.foundMembers])
        if (member.id !== identity.memberId) this.#newcomer.heardOf(member);
    this.identity = identity?.forked
      ? identity
      : { ...UNUSED, clusterId: 0n, memberId: id ?? identity?.memberId ?? 0n };
  }

  /** See Newcomer.report. */
  get report(): EmptyReport | undefined {
    return this.#newcomer.report;
  }

  /** Its answer to a peer, if its directory has moved. */
  get moved(): MovedReport | undefined {
    return this.#newcomer.moved;
  }

  /** See Newcomer.announced. */
  announced(announcement: Announcement): void {
    this.#newcomer.announced(announcement);
  }

  /**
   * Resolves when the identity is on disk, however long that takes. The peer port must be open. Rejects with
   * FormerData.damage, or with DirectoryChangedError.
   */
  async run(access: PeerAccess, options: RunOptions): Promise<Identified> {
    const { files } = this.#ports;
    const layout = dataLayout(this.#config);
    const { problem } = this.#former ?? {};
    if (problem !== undefined)
      options.log.warn({ problem }, "this member does not vote until its peers have decided about its data");
    const origins = new Map<bigint, ClusterOrigin>();
    const ports = { files, clock: this.#ports.runtime.clock, log: options.log };
    const replacement = this.#former && new Replacement(this.#config, this.#former, ports);
    const place = await this.#find(access, options, { origins, replacement });
    options.requireUnchanged();
    if ("type" in place) return this.#resume(place, options);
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
    forgetDrawnId(layout, files);
    if (replacement !== undefined) await deleteOldCopies(this.#config, ports);
    return { record, start: firstMembers.length > 0 ? "first" : "join" };
  }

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
    const wasRemoved = removed || forked;
    const isSeed = initialCluster.some((seed) => seed.name === name);
    const ask = askMemberBy(askBy(access));
    const reporter = new WaitReporter(options, { quietMs: QUIET_MS, clock });
    const waits = (
      peers: readonly Peer[],
      { cause, step, advice }: Partial<Pick<Wait, "cause" | "step">> & { advice: string },
    ): void =>
      reporter.waits({
        cause,
        step:
          step ??
          `it has no cluster yet${peers.length > 0 ? `, and waits for ${peers.map(({ name }) => name || "a peer").join(", ")}` : ""}`,
        peers: peers.map(({ name, peerUrls }) => `${name}=${peerUrls.join()}`).join(),
        message: `waiting to begin or join a cluster: ${problem === undefined ? "" : `${problem}; `}${advice}`,
      });
    // The leader forgets the role when it removes the former id, and the member may restart before it has a new one.
    const rememberRole = (): void => {
      if (this.#newcomer.isLearner) this.#former?.record?.foundLearner();
    };
    return findCluster(this.#newcomer, this.identity.memberId, {
      clock,
      async ask(peer) {
        const answer = await ask(peer);
        const report = reportIn(answer);
        if (report?.type === "member") origins.set(peerClusterId(report), originOf(answer));
        // The seeds decide about a move, so they must learn the new address of a voter that is no seed.
        if (report?.type === "moved" && moved !== undefined && !isSeed && isSameEpoch(report, moved))
          await announce(peer, { name, peerUrls: moved.mover.to }, access);
        return report;
      },
      async mayJoin() {
        options.requireUnchanged();
        rememberRole();
        const obstacle = await replacement?.obstacle();
        options.requireUnchanged();
        if (obstacle === undefined) return true;
        options.undecided?.(obstacle.cause ?? "mount", undefined);
        waits([], obstacle);
        return false;
      },
      requestJoin: (leader, request) => requestJoin(leader, { ...request, processId, wasRemoved }, access),
      waits: (cause, peers) => {
        options.requireUnchanged();
        rememberRole();
        if (damage !== undefined && !replacement?.awaitsMount && this.#newcomer.isAlone(clock.now())) throw damage;
        options.undecided?.(cause, this.report);
        if (cause === "forked") reporter.waits(forkedWait(this.#config, this.identity));
        else waits(peers, { advice: ADVICE[cause] });
      },
      refused: (leader, refusal) => {
        const cause = refusal?.isSurplus ? "surplus" : undefined;
        options.undecided?.(cause ?? (refusal === undefined ? "unanswered" : "refused"), this.report);
        const advice =
          refusal === undefined
            ? "the leader did not answer the request to join"
            : `the leader refuses: ${refusal.reason}`;
        waits([leader], { cause, advice, ...(cause && { step: "it was removed, and its cluster has enough voters" }) });
      },
    });
  }

  /** The moved member keeps its id and its data. */
  #resume(resumption: Resumption, { log, repaired }: RunOptions): Identified {
    const record = this.#former?.record;
    assert(record !== undefined, "only a member with an identity has moved");
    record.resumed(resumption, this.#config.initialAdvertisePeerUrls);
    if (resumption.relocation === undefined) {
      log.info("the cluster has recorded the new peer URLs of this member");
    } else {
      log.warn("all voters have moved; continuing at the new peer URLs, apart from any member at the old ones");
      repaired?.("addresses");
    }
    return { record, start: "restart" };
  }
}

function identityAt(
  place: FoundPlace,
  {
    origin,
    peerUrls,
    former,
  }: { origin: ClusterOrigin | undefined; peerUrls: readonly string[]; former: FormerData | undefined },
): MemberIdentity {
  const last = former?.record?.identity;
  return {
    ...UNUSED,
    ...origin,
    clusterId: place.clusterId,
    memberId: place.memberId,
    firstMembers: place.firstMembers.map(unstarted),
    foundMembers: place.foundMembers.map(unstarted),
    peerUrls,
    ...(last && { formerIds: [...(last.formerIds ?? []), last.memberId].slice(-FORMER_IDS_MAX) }),
    ...(former?.lacksLog && { beganWithoutLog: true }),
    ...(place.how !== "begin" && { catchingUp: true }),
  };
}
