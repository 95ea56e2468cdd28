// The sentences at the top of the page. The first one says how many more failures the cluster tolerates.
import type { ListedMember, Rights } from "../../src/server/ui/status.ts";
import { type ClusterState, isMajorityUp, toleratedFailures } from "./cluster-state.ts";
import { mayChangeSomeKey } from "./keys/rights.ts";
import type { LeaderGap } from "./members/lanes.ts";
import { ago, duration, inWords, pluralize } from "./numbers.ts";

export interface Headline {
  readonly first: string;
  readonly second: string;
}

/** How many entries a follower may lag before it is reported as catching up. */
const LAG_MAX = 1000;

/** For example "no failures", "one failure" or "two failures". */
export function failuresText(failures: number): string {
  if (failures === 0) return "no failures";
  return failures === 1 ? "one failure" : `${inWords(failures)} failures`;
}

/** Returns the top bar's summary of whether the user can write, or undefined while the permissions are loading. */
export function accessSummary(
  members: readonly ListedMember[],
  page: { readonly isAnswering: boolean; readonly isWritable: boolean; readonly rights: Rights | undefined },
): string | undefined {
  if (!page.isAnswering) return "no response";
  if (!isMajorityUp(members)) return "no quorum";
  if (page.rights === undefined) return undefined;
  if (!page.isWritable || !mayChangeSomeKey(page.rights)) return "read-only";
  if (alarmHeadline(members) !== undefined) return "alarm";
  if (findLeader(members) === undefined) return "no leader";
  return page.rights.isRoot ? "can write" : "can write some keys";
}

/** Finds the leader. If it has sent no report, its followers' reports are used instead. */
export function findLeader(members: readonly ListedMember[]): ListedMember | undefined {
  const up = members.filter(({ isUp }) => isUp);
  const isFollowed = (id: string): boolean => up.some(({ figures }) => figures?.standing.leader === id);
  return up.find(({ id, figures }) => (figures === undefined ? isFollowed(id) : figures.standing.role === "leader"));
}

export function headlineOf(
  members: readonly ListedMember[],
  { pauses, now }: { readonly pauses: readonly LeaderGap[]; readonly now: number },
): Headline {
  const voters = members.filter(({ isLearner }) => !isLearner);
  const down = voters.filter(({ isUp }) => !isUp);
  const majority = Math.floor(voters.length / 2) + 1;
  if (!isMajorityUp(members)) return noQuorumHeadline(voters, { down, majority });
  const alarm = alarmHeadline(members);
  if (alarm !== undefined) return alarm;
  const leader = findLeader(members);
  const { first, second } = healthHeadline(voters, down);
  if (leader === undefined) {
    const since = pauses.at(-1)?.after === undefined ? pauses.at(-1)?.from : undefined;
    const noLeader = since === undefined ? "no leader" : `had no leader for ${duration(now - since)}`;
    if (down.length > 0)
      return { first: `${notRespondingText(down)}. Writes wait until a new leader is elected.`, second };
    return {
      first: `The cluster has ${noLeader}. Writes wait for an election.`,
      second: "An election usually takes about a second.",
    };
  }
  const lagging = voters.find(({ isUp, figures }) => isUp && figures !== undefined && lagOf(figures, leader) > LAG_MAX);
  if (second === "" && lagging !== undefined)
    return {
      first,
      second: `${lagging.name} is still catching up: ${pluralize(lagOf(lagging.figures, leader), "entry").replace("entrys", "entries")} to go.`,
    };
  return {
    first,
    second: [second, describeLeadership(leader, members, { last: pauses.at(-1), now })].filter(Boolean).join(" "),
  };
}

/** The headline while the member that serves the page does not respond. */
export function unresponsiveHeadline(state: ClusterState, now: number): Headline {
  const name = state.selfName;
  const updated = `The page was last updated ${ago(now - state.answeredAt)}.`;
  if (state.isSelfRemoved)
    return {
      first: `${name}, which served this page, was removed from the cluster.`,
      second: `${updated} To continue, open the page of another member.`,
    };
  return {
    first: `${name}, which serves this page, is not responding.`,
    second: `${updated} If ${name} comes back, the page reconnects automatically.`,
  };
}

/** How many committed entries a member lacks, as far as the leader knows. */
export function lagOf(figures: ListedMember["figures"], leader: ListedMember | undefined): number {
  return Math.max(0, (leader?.figures?.commitIndex ?? 0) - (figures?.appliedIndex ?? 0));
}

type QuorumStatus = { readonly down: readonly ListedMember[]; readonly majority: number };

function healthHeadline(voters: readonly ListedMember[], down: readonly ListedMember[]): Headline {
  const spare = toleratedFailures(voters);
  if (down.length > 0) {
    const first = `${notRespondingText(down)}. Writes still succeed, ${spare === 0 ? "but one more failure would stop them" : `and the cluster now tolerates ${failuresText(spare)}`}.`;
    const advice = adviceFor(down, "Restart or replace");
    return { first, second: `${voters.length - down.length} of ${voters.length} members are up. ${advice}` };
  }
  if (voters.length === 1)
    return { first: "The only member is up. The cluster cannot tolerate a failure.", second: "" };
  if (voters.length === 2)
    return {
      first: "Both members are up. The cluster cannot tolerate a failure.",
      second: "Add a third member for high availability.",
    };
  return { first: `All ${voters.length} members are up. The cluster tolerates ${failuresText(spare)}.`, second: "" };
}

function noQuorumHeadline(voters: readonly ListedMember[], { down, majority }: QuorumStatus): Headline {
  const missing = majority - (voters.length - down.length);
  const advice =
    down.length === missing ? adviceFor(down, "Restart") : `Restart ${inWords(missing)} of the unreachable members.`;
  return {
    first: `${notRespondingText(down)}. This member cannot accept writes.`,
    second: `Writes need a quorum of ${majority} of ${voters.length} members. ${advice} If all members are running, check the network. The keys below may be out of date.`,
  };
}

function alarmHeadline(members: readonly ListedMember[]): Headline | undefined {
  const alarms = members.flatMap(({ isUp, figures }) => (isUp ? (figures?.alarms ?? []) : []));
  if (alarms.includes("corrupt"))
    return {
      first: "The members have inconsistent data. Stop writing.",
      second: "The CORRUPT alarm is active. To find and replace the corrupt member, see Troubleshooting in the manual.",
    };
  if (alarms.includes("nospace"))
    return {
      first: "The store is full. Writes are rejected.",
      second: "Delete keys, compact and defragment, then disarm the NOSPACE alarm.",
    };
  return undefined;
}

/** Describes the most recent leader change, or names the current leader if its election is not on record. */
function describeLeadership(
  leader: ListedMember,
  members: readonly ListedMember[],
  { last, now }: { readonly last: LeaderGap | undefined; readonly now: number },
): string {
  if (last?.after !== leader.id || last.term !== leader.figures?.standing.term) return `${leader.name} is the leader.`;
  const gapMs = last.to - last.from;
  const gapNote = gapMs < 100 ? "" : ` There was no leader for ${duration(gapMs)}.`;
  const when = ago(now - last.to);
  if (last.before === leader.id) return `${leader.name} was elected again ${when}.${gapNote}`;
  const previous = members.find(({ id }) => id === last.before)?.name ?? "a removed member";
  return `${leader.name} took over from ${previous} ${when}.${gapNote}`;
}

/** A member without a name was added, and has never started. */
function notRespondingText(down: readonly ListedMember[]): string {
  if (down.length === 1 && down[0]?.name === "") return "The new member has not started yet";
  return `${namesOf(down)} ${down.length === 1 ? "is" : "are"} not responding`;
}

function adviceFor(down: readonly ListedMember[], remedy: string): string {
  return `${down.every(({ name }) => name === "") ? "Start" : remedy} ${namesOf(down)}.`;
}

function namesOf(members: readonly ListedMember[]): string {
  const names = members.map(({ name }) => name || "the new member");
  return names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`;
}
