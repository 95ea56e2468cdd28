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
  drawnId,
  forgetDrawnId,
  type MemberIdentity,
  MemberRecord,
  moveAside,
  originOf,
  unstarted,
} from "../identity/index.ts";
import { announce, askBy, askMemberBy, type PeerAccess, reportIn, requestJoin } from "../peers/index.ts";
import { forkedWait } from "./forked.ts";
import { type WaitOptions, WaitReporter } from "./wait-reporter.ts";

/** Includes the time for which a seed listens before it begins. */
const QUIET_MS = 5000;

/** How long the disk of --wal-dir may take to be mounted, before its log counts as lost. */
const MOUNT_MS = 30_000;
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

/** "refused" and "unanswered" refer to a request to join. */
export type UndecidedCause = WaitCause | "refused" | "unanswered";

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

/** The data of a member that must not restart. */
export interface FormerData {
  /** Undefined: its file is damaged. */
  readonly record: MemberRecord | undefined;
  /** In words. Undefined: the member was removed. */
  readonly problem?: string | undefined;
  /** The error that ends the start if the member has no peer to get the data from. */
  readonly damage?: unknown;
  /** The log is missing from a directory of its own, whose disk may still be mounted. */
  readonly mayBeUnmounted?: boolean;
  readonly moved?: MovedReport;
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
    const id = former === undefined ? drawnId(dataLayout(config), ports.files, ports.runtime) : undefined;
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
    const place = await this.#find(access, options, origins);
    options.requireUnchanged();
    if ("type" in place) return this.#resume(place, options);
    options.decided?.(place);
    const { how, clusterId, replaces, firstMembers } = place;
    if (how === "admitted")
      options.log.info({ cluster: idText(clusterId), replaces: replaces && idText(replaces) }, "joined the cluster");
    const origin = origins.get(peerClusterId(place));
    const identity = identityAt(place, {
      origin,
      peerUrls: this.#config.initialAdvertisePeerUrls,
      former: this.#former?.record?.identity,
    });
    if (this.#former !== undefined) await this.#moveAside(this.#former, options);
    const record = MemberRecord.create(layout.identity, identity, files);
    forgetDrawnId(layout, files);
    return { record, start: firstMembers.length > 0 ? "first" : "join" };
  }

  #find(
    access: PeerAccess,
    options: RunOptions,
    origins: Map<bigint, ClusterOrigin>,
  ): Promise<FoundPlace | Resumption> {
    const { clock } = this.#ports.runtime;
    const { processId } = options;
    const { problem, damage, moved, mayBeUnmounted } = this.#former ?? {};
    const mountedMs = clock.now() + (mayBeUnmounted ? MOUNT_MS : 0);
    const { name, initialCluster } = this.#config;
    const isSeed = initialCluster.some((seed) => seed.name === name);
    const ask = askMemberBy(askBy(access));
    const reporter = new WaitReporter(options, { quietMs: QUIET_MS, clock });
    const waits = (peers: readonly Peer[], advice: string): void =>
      reporter.waits({
        step: `it has no cluster yet${peers.length > 0 ? `, and waits for ${peers.map(({ name }) => name || "a peer").join(", ")}` : ""}`,
        peers: peers.map(({ name, peerUrls }) => `${name}=${peerUrls.join()}`).join(),
        message: `waiting to begin or join a cluster: ${problem === undefined ? "" : `${problem}; `}${advice}`,
      });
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
        if (clock.now() >= mountedMs) return true;
        waits([], `the member is replaced if the log doesn't appear within ${MOUNT_MS / 1000} s of its start`);
        return false;
      },
      requestJoin: (leader, request) => requestJoin(leader, { ...request, processId }, access),
      waits: (cause, peers) => {
        if (damage !== undefined && clock.now() >= mountedMs && this.#newcomer.isAlone(clock.now())) throw damage;
        options.undecided?.(cause, this.report);
        if (cause === "forked") reporter.waits(forkedWait(this.#config, this.identity));
        else waits(peers, ADVICE[cause]);
      },
      refused: (leader, reason) => {
        options.undecided?.(reason === undefined ? "unanswered" : "refused", this.report);
        waits(
          [leader],
          reason === undefined ? "the leader did not answer the request to join" : `the leader refuses: ${reason}`,
        );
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

  /** The cluster has admitted a new id, so it no longer lists the former one. */
  async #moveAside({ record, problem }: FormerData, { log, repaired }: RunOptions): Promise<void> {
    const { files } = this.#ports;
    const layout = dataLayout(this.#config);
    if (record?.identity.removed === false) record.removed();
    const label =
      record === undefined
        ? "damaged"
        : `${record.identity.forked ? "forked" : "removed"}-${idText(record.identity.memberId)}`;
    const directory = await moveAside(layout, label, files);
    log.warn({ directory, problem }, "moved the data of the removed member aside; delete it when it isn't needed");
    if (problem !== undefined) repaired?.("member-replaced");
  }
}

function identityAt(
  place: FoundPlace,
  {
    origin,
    peerUrls,
    former,
  }: { origin: ClusterOrigin | undefined; peerUrls: readonly string[]; former: MemberIdentity | undefined },
): MemberIdentity {
  return {
    ...UNUSED,
    ...origin,
    clusterId: place.clusterId,
    memberId: place.memberId,
    firstMembers: place.firstMembers.map(unstarted),
    foundMembers: place.foundMembers.map(unstarted),
    peerUrls,
    ...(former && { formerIds: [...(former.formerIds ?? []), former.memberId].slice(-FORMER_IDS_MAX) }),
    ...(place.how !== "begin" && { catchingUp: true }),
  };
}
