// Checks that a split member acknowledges no write once the real cluster has reached it, and that no other
// member stops serving for that reason.
//
// A split member is the only voter of a second cluster with the same origin as the real one. Its disk was wiped or
// rolled back to before the cluster grew, or it was restored or forced alone. It cannot know that, until the real
// cluster contacts it. The checker does not ask the member whether that has happened. It derives the time from the real
// cluster's leader or majority and from the network, and sends client requests throughout.
import type { VirtualNetwork, VirtualServer } from "../engine/index.ts";
import { RuleBroken } from "../simulator/index.ts";
import type { WatchedDirectory } from "./directory.ts";
import type { JoinJudge } from "./judge.ts";
import type { JoinMachine, MachineContext } from "./machine.ts";

/**
 * The time in which a member reaches another over a working link. An announcement and a query that were lost must time
 * out, and both are then repeated.
 */
export const REACH_MS = 6000;
/** With slower DNS lookups, an announcement may take longer than a starting member listens. */
const QUICK_LOOKUP_MS_MAX = 100;

/** The parts of JoinStage that the checker uses. */
interface Stage extends Pick<MachineContext, "timeline" | "counts" | "peers" | "machines"> {
  readonly nowMs: number;
  readonly network: VirtualNetwork;
  readonly judge: JoinJudge;
  leaderOf(): JoinMachine | undefined;
}

/** The members that miss a machine, and since when all of them have. */
interface Listing {
  readonly callers: readonly VirtualServer[];
  readonly sinceMs: number;
}

export class SplitMembers {
  readonly #stage: Stage;
  /** For each machine, the real cluster's leader and its majority, while they list the machine. */
  readonly #listings = { leader: new Map<JoinMachine, Listing>(), majority: new Map<JoinMachine, Listing>() };
  readonly #stopped = new Set<WatchedDirectory>();

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  /** Whether the real cluster has a leader, and lists the machine as a member that has run. */
  isListed(machine: JoinMachine): boolean {
    return this.#listings.leader.has(machine);
  }

  /** Whether the machine holds a split member that has rejected a write after the real cluster reached it. */
  hasStopped({ directory }: JoinMachine): boolean {
    return directory.isSplit && this.#stopped.has(directory);
  }

  /** Sends a put to every split member, and checks the other members. Call this periodically. */
  check(): void {
    const [leader, voters] = [this.#stage.leaderOf(), this.#electingVoters()];
    const lacksEntries = this.#stage.machines.some(({ directory }) => directory.identity?.rollbackTerm !== undefined);
    for (const machine of this.#stage.machines) {
      // A leader may be unable to commit while one of its voters is rolled back.
      this.#updateListing(this.#listings.leader, machine, leader === undefined || lacksEntries ? [] : [leader]);
      this.#updateListing(this.#listings.majority, machine, voters);
      if (!machine.directory.isSplit) this.#requireNoSplitOutage(machine);
      else if (isSoleVoter(machine)) this.#put(machine);
    }
  }

  /** Checks the members of the only real cluster, and the member of an unrelated cluster at a reused address. */
  #requireNoSplitOutage({ name, server, directory, operatorError }: JoinMachine): void {
    const { judge, timeline } = this.#stage;
    const mustServe = directory.isForeign ? operatorError?.type === "other cluster" : judge.clusters.length === 1;
    if (mustServe && server?.member?.replicated.availability.outage?.cause === "split")
      timeline.fail(new RuleBroken("ghost", "only a split member yields", `${name} stops serving for another cluster`));
  }

  /** Returns the running voters of the real cluster that can elect a leader, or none if they are no majority. */
  #electingVoters(): readonly JoinMachine[] {
    const { judge, machines } = this.#stage;
    const running = judge.clusters.at(-1)?.machinesWithData(machines) ?? [];
    const statuses = running.flatMap((machine) => {
      const { member, directory } = machine;
      if (member === undefined || directory.isSplit || directory.identity?.rollbackTerm !== undefined) return [];
      const { id, membership } = member.replicated.replica.raftStatus();
      return membership.voters.includes(id) ? { machine, voters: membership.voters } : [];
    });
    const isMajority = statuses.every(
      ({ voters }) => voters.join() === statuses[0]?.voters.join() && statuses.length > voters.length / 2,
    );
    return isMajority ? statuses.map(({ machine }) => machine) : [];
  }

  #updateListing(listings: Map<JoinMachine, Listing>, machine: JoinMachine, members: readonly JoinMachine[]): void {
    const listsMachine = (member: JoinMachine): boolean => {
      const entry = machine.entryAt(member);
      return member !== machine && entry?.name === machine.memberName && entry.clientUrls.length > 0;
    };
    const callers = members.every(listsMachine) ? members.flatMap(({ server }) => server ?? []) : [];
    const earlier = listings.get(machine)?.callers ?? [];
    if (callers.length === 0) listings.delete(machine);
    else if (callers.length !== earlier.length || callers.some((caller) => !earlier.includes(caller)))
      listings.set(machine, { callers, sinceMs: this.#stage.nowMs });
  }

  #put(machine: JoinMachine): void {
    const { name, server, directory } = machine;
    const { nowMs: sentMs, judge, counts, timeline } = this.#stage;
    server?.put("split", (isAcknowledged) => {
      if (!this.#wasReached(machine, sentMs)) {
        if (isAcknowledged) judge.exclude("excluded: writes to a split member before its cluster reaches it");
      } else if (isAcknowledged) {
        const detail = `${name} acknowledges a write as the only voter, although its cluster runs and can reach it`;
        timeline.fail(new RuleBroken("ghost", "a split member acknowledges nothing", detail));
      } else if (!this.#stopped.has(directory)) {
        this.#stopped.add(directory);
        counts["split members that stop serving"]++;
      }
    });
  }

  /** Whether the real cluster has been able to reach the machine for REACH_MS before `atMs`, and ever since. */
  #wasReached(machine: JoinMachine, atMs: number): boolean {
    const { network, peers } = this.#stage;
    const fromMs = atMs - REACH_MS;
    // A member listens before it serves, so a cluster that was already calling reaches it before the first request.
    const startMs = peers.lookupMsMax > QUICK_LOOKUP_MS_MAX ? (machine.server?.member?.sinceMs ?? atMs) : 0;
    const hasWorked = (from: string, to: string): boolean =>
      network.faultFreeSinceMs(from, to) <= fromMs && !peers.wasBlocked({ from, to }, fromMs);
    return Object.values(this.#listings).some((listings) => {
      const { callers, sinceMs } = listings.get(machine) ?? { callers: [], sinceMs: atMs };
      if (Math.max(sinceMs, startMs) > fromMs || callers.some(({ member }) => member === undefined)) return false;
      const names = [machine.name, ...callers.map(({ incarnation }) => incarnation.name)];
      return names.every((from) => names.every((to) => from === to || hasWorked(from, to)));
    });
  }
}

/** Whether the machine runs a member that is the only voter of its cluster. */
export function isSoleVoter({ server }: JoinMachine): boolean {
  const member = server?.member?.replicated;
  return member !== undefined && member.replica.voters().join() === `${member.memberId}`;
}
