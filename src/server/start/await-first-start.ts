// The first start with --initial-cluster-state=new. A member with an empty data directory polls the other members of
// --initial-cluster until it knows whether it is new or has lost its data. first-start.ts has the rule.
import type { Clock } from "../../base/index.ts";
import { NODE_RUNTIME } from "../../db/adapters/peers/index.ts";
import { idText, sleep } from "../../db/member/index.ts";
import type { StartConfig } from "../config/start-config.ts";
import { clusterOriginOf, type MemberIdentity, unstartedMember } from "../identity/index.ts";
import type { RemoteMember } from "../peers/index.ts";
import { firstIdentity, firstMembersOf } from "./bootstrap.ts";
import { dataLossError } from "./data-loss.ts";
import { type FirstMember, verdictOn } from "./first-start.ts";
import { type Wait, type WaitOptions, WaitReporter } from "./wait-reporter.ts";

const POLL_MS = 100;
/** A shorter wait is normal, and isn't logged. */
const QUIET_MS = 2000;

interface PollingPorts {
  readonly ask: (member: FirstMember) => Promise<RemoteMember | undefined>;
  readonly clock?: Clock;
}

/**
 * Resolves with the member's identity once it may start, which is immediately in a single-member cluster. If the other
 * members were restored from a backup, it joins their cluster. Throws ServerConfigError if the cluster has already seen
 * or removed this member, which means that the member has lost its data.
 */
export async function awaitFirstStart(
  config: StartConfig,
  options: WaitOptions,
  { ask, clock = NODE_RUNTIME.clock }: PollingPorts,
): Promise<MemberIdentity> {
  const identity = firstIdentity(config);
  const others = firstMembersOf(config).filter(({ id }) => id !== identity.memberId);
  if (others.length === 0) return identity;
  /** The latest response of each polled peer. Undefined if the peer is silent, or belongs to another cluster. */
  const answers = new Map<bigint, RemoteMember | undefined>();
  /**
   * Maps each peer that belongs to another cluster to that cluster's id. An entry stays when its peer stops responding,
   * because the peer may only be restarting.
   */
  const foreign = new Map<bigint, bigint>();
  const decided = Promise.withResolvers<"begin" | "published" | "removed">();
  let isDecided = false;
  const reporter = new WaitReporter(options, { quietMs: QUIET_MS, clock });
  options.onWaiting(stepOf(others, foreign), { isLong: false });
  const decide = (): void => {
    const verdict = verdictOn(identity.memberId, others, { answers, hasForeign: foreign.size > 0 });
    const mustWait = typeof verdict === "object";
    if (mustWait) {
      reporter.waits(waitFor(verdict.waitsFor, foreign));
      return;
    }
    isDecided = true;
    decided.resolve(verdict);
  };
  const poll = async (other: FirstMember): Promise<void> => {
    while (!isDecided) {
      const answer = await ask(other);
      // The id of a restored cluster also depends on the hash of its backup.
      const isOurs = answer?.clusterId === firstIdentity(config, answer?.backup).clusterId;
      answers.set(other.id, isOurs ? answer : undefined);
      if (isOurs) foreign.delete(other.id);
      else if (answer !== undefined) foreign.set(other.id, answer.clusterId);
      // Wait until every peer has been polled once. Otherwise a fast response could hide a slower, decisive one.
      if (answers.size === others.length) decide();
      await sleep(clock, POLL_MS);
    }
  };
  for (const other of others) poll(other).catch(decided.reject);
  // If one polling loop throws, `finally` stops the others.
  const verdict = await decided.promise.finally(() => {
    isDecided = true;
  });
  options.requireUnchanged?.();
  const restoredPeer = [...answers.values()].find((answer) => answer?.backup !== undefined);
  const identityInCluster = firstIdentity(config, restoredPeer?.backup);
  // "published" means that the cluster has recorded this member's client URLs, so the member has run before.
  if (verdict !== "begin") throw dataLossError(identityInCluster, verdict);
  // If the peers were restored from a backup, this member lacks the data, and must not form a majority with other empty
  // members. It therefore starts with only their addresses (`foundMembers`), and learns the membership from the leader.
  if (restoredPeer !== undefined) {
    // A peer that has started in the same way lists no members until it has received the store.
    const listed = [...answers.values()].find((answer) => answer?.members.length)?.members;
    return {
      ...identityInCluster,
      ...clusterOriginOf(restoredPeer),
      firstMembers: [],
      foundMembers: listed?.map(unstartedMember) ?? identityInCluster.firstMembers,
      catchingUp: true,
    };
  }
  // If no peer has voted or stored an entry (all are "blank"), nothing is committed, and there is no need to catch up.
  const peerWithData = [...answers.values()].find((answer) => answer !== undefined && answer.isBlank !== true);
  if (peerWithData === undefined) return identity;
  return { ...identity, ...clusterOriginOf(peerWithData), catchingUp: true };
}

/** Describes the wait for health probes and clients. */
function stepOf(awaited: readonly FirstMember[], foreign: ReadonlyMap<bigint, bigint>): string {
  const names = awaited.map(({ id, name }) => (foreign.has(id) ? `${name} (of another cluster)` : name));
  return `its data directory is empty, and it is waiting for ${names.join(", ")} of --initial-cluster`;
}

/** Describes the wait for `members`. `foreign` maps each peer that belongs to another cluster to that cluster's id. */
function waitFor(members: readonly FirstMember[], foreign: ReadonlyMap<bigint, bigint>): Wait {
  const describe = ({ id, name, peerUrls }: FirstMember): string => {
    const clusterId = foreign.get(id);
    const peer = `${name}=${peerUrls.join()}`;
    return clusterId === undefined ? peer : `${peer} (of cluster ${idText(clusterId)})`;
  };
  return {
    step: stepOf(members, foreign),
    peers: members.map(describe).join(","),
    message:
      foreign.size === 0
        ? "the data directory is empty: waiting for other members of --initial-cluster to confirm that the cluster is new"
        : "members of --initial-cluster belong to another cluster. To join it, run keelson member add, then start with --initial-cluster-state=existing. To bootstrap a new cluster, restart them with empty data directories and the same --initial-cluster and token, or stop them and restart this member",
  };
}
