// The wait at a first start: a member with an empty data directory polls the other first members until it may begin.
// first-start.ts has the rule.
import type { Clock } from "../../base/index.ts";
import { NODE_RUNTIME } from "../../db/adapters/peers/index.ts";
import { idText, sleep } from "../../db/member/index.ts";
import type { StartConfig } from "../config/start-config.ts";
import { type MemberIdentity, originOf, unstarted } from "../identity/index.ts";
import type { RemoteMember } from "../peers/index.ts";
import { firstIdentity, firstMembersOf } from "./bootstrap.ts";
import { dataLossError } from "./data-loss.ts";
import { type FirstMember, type FirstStartVerdict, verdictOn } from "./first-start.ts";
import { type Wait, type WaitOptions, WaitReporter } from "./wait-reporter.ts";

const POLL_MS = 100;
const QUIET_MS = 2000;

interface PollingPorts {
  readonly ask: (member: FirstMember) => Promise<RemoteMember | undefined>;
  readonly clock?: Clock;
}

/**
 * Resolves with the member's identity when it may start: immediately if it is alone. If the others were restored from a
 * backup, it joins their cluster. Throws ServerConfigError if the cluster knows its id, so that it has lost its data.
 */
export async function awaitFirstStart(
  config: StartConfig,
  options: WaitOptions,
  { ask, clock = NODE_RUNTIME.clock }: PollingPorts,
): Promise<MemberIdentity> {
  const identity = firstIdentity(config);
  const others = firstMembersOf(config).filter(({ id }) => id !== identity.memberId);
  if (others.length === 0) return identity;
  const answers = new Map<bigint, RemoteMember | undefined>();
  /**
   * The cluster of each member that belongs to another one. Silence doesn't clear an entry: that member may only be
   * restarting.
   */
  const foreign = new Map<bigint, bigint>();
  const decided = Promise.withResolvers<Exclude<FirstStartVerdict, object>>();
  let isDecided = false;
  const reporter = new WaitReporter(options, { quietMs: QUIET_MS, clock });
  options.onWaiting(stepOf(others, foreign), { isLong: false });
  const poll = async (other: FirstMember): Promise<void> => {
    while (!isDecided) {
      const answer = await ask(other);
      const isOurs = answer?.clusterId === firstIdentity(config, answer?.backup).clusterId;
      answers.set(other.id, isOurs ? answer : undefined);
      if (isOurs) foreign.delete(other.id);
      else if (answer !== undefined) foreign.set(other.id, answer.clusterId);
      // Until each has been asked once, a quick answer could hide the decisive one.
      const verdict =
        answers.size === others.length
          ? verdictOn(identity.memberId, others, { answers, hasForeign: foreign.size > 0 })
          : undefined;
      isDecided ||= typeof verdict === "string";
      if (typeof verdict === "string") decided.resolve(verdict);
      else if (verdict !== undefined) reporter.waits(waitFor(verdict.waitsFor, foreign));
      await sleep(clock, POLL_MS);
    }
  };
  for (const other of others) poll(other).catch(decided.reject);
  const verdict = await decided.promise.finally(() => {
    isDecided = true;
  });
  options.requireUnchanged?.();
  const restored = [...answers.values()].find((answer) => answer?.backup !== undefined);
  const found = firstIdentity(config, restored?.backup);
  if (verdict !== "begin") throw dataLossError(found, verdict);
  // Without the backup's data it must not form a majority with others like it. It learns the members from the log that
  // it receives.
  if (restored !== undefined)
    return {
      ...found,
      ...originOf(restored),
      firstMembers: [],
      foundMembers: restored.members.map(unstarted),
      catchingUp: true,
    };
  // If a majority is blank, nothing is committed, and an empty member is up to date.
  const earlier = [...answers.values()].find((answer) => answer !== undefined && answer.isBlank !== true);
  return earlier === undefined ? identity : { ...identity, ...originOf(earlier), catchingUp: true };
}

function stepOf(awaited: readonly FirstMember[], foreign: ReadonlyMap<bigint, bigint>): string {
  const names = awaited.map(({ id, name }) => (foreign.has(id) ? `${name} (of another cluster)` : name));
  return `its data directory is empty, and it waits for ${names.join(", ")} of --initial-cluster`;
}

/** `foreign`: the cluster of each member that belongs to another one. */
function waitFor(members: readonly FirstMember[], foreign: ReadonlyMap<bigint, bigint>): Wait {
  const describe = ({ id, name, peerUrls }: FirstMember): string => {
    const clusterId = foreign.get(id);
    return `${name}=${peerUrls.join()}${clusterId === undefined ? "" : ` (of cluster ${idText(clusterId)})`}`;
  };
  return {
    step: stepOf(members, foreign),
    peers: members.map(describe).join(","),
    message:
      foreign.size === 0
        ? "the data directory is empty: waiting for other members of --initial-cluster to say whether the cluster is new"
        : "members of --initial-cluster belong to another cluster. To join it, run keelson member add, then start with --initial-cluster-state=existing. To begin a new cluster, restart them with empty data directories and the same --initial-cluster and token, or stop them and restart this member",
  };
}
