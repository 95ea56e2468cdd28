// Finds the visitor's acts that a run did not carry out, and explains why.
import type { Recording } from "../../src/lab/explain/index.ts";
import type { Rejection, RejectionReason, RuleViolation } from "../../src/lab/simulator/index.ts";
import { type Plan, scenarioFor } from "./plan.ts";
import { describeAction, hasDecision, inTimeOrder, isAboutSameMessage, type UserAction } from "./user-actions.ts";

export interface RejectedAction {
  readonly act: UserAction;
  /** A sentence that names the act and the reason. */
  readonly text: string;
}

interface SimulatedRun {
  readonly plan: Plan;
  readonly recording: Recording;
  readonly reachedMs: number;
  readonly violation?: RuleViolation;
}

/** The reasons that the playground's acts can meet. Any other is shown by its code. */
const REASONS: Partial<Record<RejectionReason, string>> = {
  "client-busy": "its client is still waiting for an earlier response. Let some time pass, and try again",
  "unknown-member": "there is no such member",
  "member-not-found": "there is no such member",
  "has-leader": "a member does not ask for votes while it leads, or soon after it has heard from a leader",
  "quorum-at-risk": "the members that still have their disks would not be a majority",
  unsupported: "this run has no clients for such a request",
  removed: "the member has left the cluster",
  "not-leader": "the member that got the request is not the leader",
  transferring: "the leader is already handing over to another member",
  "not-a-voter": "only a voting follower can become the leader",
  "member-exists": "that member has already been added",
  "member-not-learner": "that member is not a learner",
  "learner-not-ready": "the learner has not caught up with the leader yet",
  "too-many-learners": "the cluster already has a learner. Promote or remove that learner first",
  "not-enough-started-members": "too few running members would be left for a majority",
  "change-in-progress": "another membership change or the leader's first entry has not committed yet",
  "lease-not-found": "the lease does not exist, or has expired",
  "lease-exists": "the lease already exists",
};

/** Returns the rejected acts of a run, as far as it has been simulated. `rejections` come from the simulator. */
export function rejectedActions(run: SimulatedRun, rejections: readonly Rejection[]): readonly RejectedAction[] {
  const { plan, recording, reachedMs, violation } = run;
  const decided = inTimeOrder(plan.acts).filter((act) => hasDecision(act, plan.acts));
  // The decisions of the acts are the last ones of the scenario.
  const firstDecision = scenarioFor(plan, reachedMs).decisions.length - decided.length;
  return inTimeOrder(plan.acts).flatMap((act): readonly RejectedAction[] => {
    if (violation !== undefined && act.at > violation.at)
      return [{ act, text: noEffect(act, "the run had already ended at a broken rule") }];
    if (decided.includes(act)) {
      if (decided.slice(decided.indexOf(act) + 1).some((later) => isAboutSameMessage(act, later)))
        return [{ act, text: noEffect(act, "a later action on the same message replaces it") }];
      const rejection = rejections.find(({ decision }) => decision === firstDecision + decided.indexOf(act));
      return rejection === undefined ? [] : [{ act, text: rejectionText(act, rejection.reason) }];
    }
    if (act.at >= reachedMs || hasComeBack(recording, act)) return [];
    const reason = `it ends only a ${act.verb === "resume" ? "pause" : "crash"} that you caused, of a member that is still in the cluster`;
    return [{ act, text: noEffect(act, reason) }];
  });
}

export function wipeRefusalText(member: string): string {
  return `${member} keeps its disk: without it, no majority would be left, and only a backup could restore the cluster.`;
}

/** Whether the member restarted or resumed at the time of the act. */
function hasComeBack(recording: Recording, { verb, args: [member], at }: UserAction): boolean {
  return recording.lifecycleEvents.some(
    (change) => change.replica === member && change.at === at && change.type === verb,
  );
}

function rejectionText(act: UserAction, reason: RejectionReason): string {
  const [member = ""] = act.args;
  if (reason === "timeout") return `“${describeAction(act)}” got no response from ${member}: its outcome is unknown.`;
  if (reason === "quorum-at-risk" && act.verb === "wipe") return wipeRefusalText(member);
  if (reason === "member-down") return noEffect(act, `${member} is down`);
  return noEffect(act, REASONS[reason] ?? `it was rejected (${reason})`);
}

function noEffect(act: UserAction, reason: string): string {
  return `“${describeAction(act)}” had no effect: ${reason}.`;
}
