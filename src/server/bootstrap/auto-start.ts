// The start of a member with --initial-cluster-state=auto and no usable identity: it asks its peers until db/join decides which member it is.
import { systemClock } from "../../db/adapters/index.ts";
import { type EmptyReport, Newcomer, type Peer, type PeerReport, type WaitCause } from "../../db/join/index.ts";
import { type FoundPlace, findCluster, idText } from "../../db/member/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import type { ServerConfig } from "../config/server-config.ts";
import { askMemberBy } from "./await-first-start.ts";
import { type Bootstrapped, dataLayout, requireSelf, requireUnused } from "./bootstrap.ts";
import { drawnId, forgetDrawnId } from "./drawn-id.ts";
import { type MemberIdentity, readIdentity, unstarted, writeIdentity } from "./identity-file.ts";
import { requestJoin } from "./join-requests.ts";
import { moveAside } from "./move-aside.ts";
import type { PeerAccess } from "./peer-request.ts";
import { askBy, type RemoteMember } from "./remote-cluster.ts";
import { type WaitOptions, WaitReporter } from "./wait-reporter.ts";

/** Includes the time for which a seed listens before it begins. */
const QUIET_MS = 5000;

const ADVICE: Readonly<Record<WaitCause, string>> = {
  silent:
    "no answer from peers that may have data. A new cluster begins only when all members of --initial-cluster run, with the same secret or CA",
  "two-clusters":
    "the peers belong to different clusters. Stop the members of the wrong one, or correct --initial-cluster",
  "no-leader":
    'the cluster has no leader that this member can reach, so it cannot join. Start the other members. If a majority is lost for good, see "Recover without a majority" in docs/maintenance.md',
  "leader-without-auto":
    "the leader does not run with --initial-cluster-state=auto. Restart it with that flag, or use keelson member add and --initial-cluster-state=existing",
  "no-cluster":
    "no peer has a cluster to join. Only members of --initial-cluster begin a new one, and only with empty data directories",
  unconfirmed:
    "all peers are empty, but have not confirmed the members of the new cluster. They need the same --initial-cluster, each URL leading to another process, and must all reach each other",
};

/** An identity whose directory is new. */
const UNUSED = { firstMembers: [], foundMembers: [], logCreated: false, removed: false } as const;

export class AutoStart {
  readonly #config: ServerConfig;
  readonly #newcomer: Newcomer;
  /** The identity in the directory, if that member was removed. */
  readonly #former: MemberIdentity | undefined;
  /** A placeholder for the peer port, which accepts no member yet. Its id is the drawn one, or that of the removed member. */
  readonly identity: MemberIdentity;

  private constructor(config: ServerConfig, former: MemberIdentity | undefined) {
    const memberId = former?.memberId ?? drawnId(dataLayout(config));
    const { name, initialAdvertisePeerUrls: peerUrls, initialCluster: seeds } = config;
    const id = former === undefined ? memberId : undefined;
    this.#config = config;
    this.#former = former;
    this.#newcomer = new Newcomer({ id, name, peerUrls, seeds }, systemClock.now());
    this.identity = { ...UNUSED, clusterId: 0n, memberId };
  }

  /**
   * Undefined: the member has an identity, and restarts. Throws ServerConfigError if the directory isn't a member's, or --initial-cluster
   * contradicts the other flags. The caller has locked the directory.
   */
  static async open(config: ServerConfig): Promise<AutoStart | undefined> {
    const layout = dataLayout(config);
    const present = readIdentity(layout.identity);
    if (present !== undefined) forgetDrawnId(layout);
    if (present?.removed === false) return undefined;
    if (present === undefined) requireUnused(config, layout);
    await requireOwnSeed(config);
    return new AutoStart(config, present);
  }

  /** See Newcomer.report. */
  get report(): EmptyReport | undefined {
    return this.#newcomer.report;
  }

  /** See Newcomer.heardOf. */
  heardOf(peer: Peer): void {
    this.#newcomer.heardOf(peer);
  }

  /** Resolves when the identity is on disk, however long that takes. The peer port must be open. */
  async run(access: PeerAccess, options: WaitOptions): Promise<Bootstrapped> {
    const layout = dataLayout(this.#config);
    const found = await this.#find(access, options);
    if (this.#former !== undefined) {
      const directory = await moveAside(layout, this.#former.memberId);
      options.log.warn({ directory }, "moved the data of the removed member aside; delete it when it isn't needed");
    }
    writeIdentity(layout.identity, found.identity);
    forgetDrawnId(layout);
    return found;
  }

  async #find(access: PeerAccess, options: WaitOptions): Promise<Bootstrapped> {
    const ask = askMemberBy(askBy(access));
    const reporter = new WaitReporter(options, { quietMs: QUIET_MS });
    const waits = (peers: readonly Peer[], advice: string): void =>
      reporter.waits({
        step: `it has no cluster yet${peers.length > 0 ? `, and waits for ${peers.map(({ name }) => name || "a peer").join(", ")}` : ""}`,
        peers: peers.map(({ name, peerUrls }) => `${name}=${peerUrls.join()}`).join(),
        message: `waiting to begin or join a cluster: ${advice}`,
      });
    const backups = new Map<bigint, string>();
    const place = await findCluster(this.#newcomer, this.identity.memberId, {
      clock: systemClock,
      async ask(peer) {
        const answer = await ask(peer);
        if (answer?.backup !== undefined) backups.set(answer.clusterId, answer.backup);
        return answer && reportIn(answer);
      },
      requestJoin: (leader, request) => requestJoin(leader, request, access),
      waits: (cause, peers) => waits(peers, ADVICE[cause]),
      refused: (leader, reason) =>
        waits(
          [leader],
          reason === undefined ? "the leader did not answer the request to join" : `the leader refuses: ${reason}`,
        ),
    });
    const { how, clusterId, replaces, firstMembers } = place;
    if (how === "admitted")
      options.log.info({ cluster: idText(clusterId), replaces: replaces && idText(replaces) }, "joined the cluster");
    return { start: firstMembers.length > 0 ? "first" : "join", identity: identityAt(place, backups.get(clusterId)) };
  }
}

/** A member needn't be a seed. If it is one, by its name or by a URL, both must be its own. */
async function requireOwnSeed(config: ServerConfig): Promise<void> {
  const { name, initialCluster, initialAdvertisePeerUrls: own } = config;
  const other = initialCluster.find((seed) => seed.name !== name && seed.peerUrls.some((url) => own.includes(url)));
  if (other !== undefined)
    throw new ServerConfigError(
      `--initial-cluster has this member's peer URL for "${other.name}", but --name is "${name}"; correct --name or --initial-advertise-peer-urls`,
    );
  if (initialCluster.some((seed) => seed.name === name)) await requireSelf(config);
}

function identityAt(place: FoundPlace, backup: string | undefined): MemberIdentity {
  return {
    ...UNUSED,
    clusterId: place.clusterId,
    memberId: place.memberId,
    firstMembers: place.firstMembers.map(unstarted),
    foundMembers: place.foundMembers.map(unstarted),
    ...(place.how !== "begin" && { catchingUp: true }),
    ...(backup !== undefined && { backup }),
  };
}

function reportIn({ clusterId, memberId, seen, members, voters = [], isLeader, servesJoin }: RemoteMember): PeerReport {
  if (seen !== undefined && memberId !== undefined) return { type: "empty", id: memberId, seen };
  return { type: "member", clusterId, members, voters, isLeader: isLeader === true, servesJoin: servesJoin === true };
}
