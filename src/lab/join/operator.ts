// Simulates an operator during recovery. The operator handles only the cases that need manual intervention according to
// docs/guarantees.md. Each intervention is recorded as an exclusion, except for two procedures whose outcome is
// checked: replacing a split member that has stopped serving, and replacing a member without `auto`.
import { type Peer, sharesUrl } from "../../db/join/index.ts";
import { DATA_LAYOUT, peerUrlOf } from "../engine/index.ts";
import { RuleBroken } from "../simulator/index.ts";
import { WatchedDirectory } from "./directory.ts";
import type { JoinMachine } from "./machine.ts";
import { awaitRecovery } from "./recovery.ts";
import { isSoleVoter } from "./split-members.ts";
import type { JoinStage } from "./stage.ts";

/** The time allowed for detecting a conflicting cluster: reconnecting, receiving its announcement, and querying it. */
const CONFLICT_DETECTION_MS_MAX = 12_000;
/**
 * How long to wait for a leader. After a restart, the first election waits 10 s for the split member. The cluster may
 * also have lost its quorum permanently.
 */
const LEADERLESS_MS_MAX = 15_000;
/** The delay before routine interventions, which gives the cluster time to recover automatically. */
const UNATTENDED_MS = 20_000;

/** Waits for the cluster to recover, and intervenes where necessary. Throws RuleBroken on a violation. */
export function* recoveryWithOperator(stage: JoinStage): Generator<void, void> {
  for (const machine of stage.machines) yield* awaitSplitMemberStop(stage, machine);
  if (stage.plan.isAuto) yield* awaitUnready(stage);
  const interveneAtMs = stage.nowMs + UNATTENDED_MS;
  for (const _ of awaitRecovery(stage)) {
    if (stage.nowMs > interveneAtMs) {
      finishMove(stage);
      removeDeletedClone(stage);
    }
    for (const machine of stage.machines) intervene(stage, machine);
    disarmWithoutMajority(stage);
    stage.manualMembership?.replaceLostMember();
    yield;
  }
}

/** Leaves a split member running until split-members.ts has checked it, unless the real cluster cannot reach it. */
function* awaitSplitMemberStop(stage: JoinStage, machine: JoinMachine): Generator<void, void> {
  const { splitMembers } = stage;
  for (let checkedMs = stage.nowMs; machine.directory.isSplit && !splitMembers.hasStopped(machine); yield) {
    if (splitMembers.isListed(machine) && isSoleVoter(machine)) checkedMs = stage.nowMs;
    if (stage.nowMs - checkedMs > LEADERLESS_MS_MAX) return;
  }
}

/** Checks that a machine that has split off becomes unready while the original cluster still lists it. */
function* awaitUnready(stage: JoinStage): Generator<void, void> {
  const sinceMs = stage.nowMs;
  const foreign = stage.machines.filter(({ directory }) => directory.isForeign);
  for (const machine of foreign) {
    for (let leaderSinceMs = sinceMs; !machine.server?.member?.peers.hasConflict; yield) {
      const leader = stage.leaderOf()?.member?.replicated.replica;
      if (leader === undefined) leaderSinceMs = stage.nowMs;
      if (leader === undefined && stage.nowMs - sinceMs > LEADERLESS_MS_MAX) return;
      const isListed = leader?.members().some(({ peerUrls }) => peerUrls.join() === machine.peerUrls.join()) ?? true;
      if (!isListed || foreign.length > 1 || !machine.directory.isForeign) return;
      if (stage.nowMs - leaderSinceMs > CONFLICT_DETECTION_MS_MAX)
        throw new RuleBroken(
          "liveness",
          "of two clusters, one is ready",
          `${machine.name} has not detected the original cluster`,
        );
    }
    stage.counts["members unready beside another cluster"]++;
  }
}

/**
 * A moved member contacts only the hosts in its --initial-cluster. If that lists no other host, the other members must
 * be restarted with the new address so that they contact the moved member.
 */
function finishMove({ machines, judge, timeline }: JoinStage): void {
  const moved = machines.find(
    ({ listsOnlyItself, directory }) => directory.identity?.replacementReason === "moved" && listsOnlyItself,
  );
  if (moved === undefined) return;
  const isOutdated = ({ server }: JoinMachine): boolean =>
    server?.config.initialCluster.some((seed) => sharesUrl(seed, moved)) === false;
  for (const machine of machines.filter(isOutdated)) {
    judge.exclude("excluded: a moved member that is its own only seed");
    machine.reboot("new flags", timeline.random("operator"));
  }
}

/** Removes a deleted clone from the member list. It may have replaced a machine whose successor has another name. */
function removeDeletedClone(stage: JoinStage): void {
  const leader = stage.leaderOf();
  const isCopy = ({ name }: { name: string }, member: Peer) => sharesUrl(member, { peerUrls: [peerUrlOf(name)] });
  const clone = leader?.member?.replicated.replica
    .members()
    .find((one) => stage.uncheckedProcesses.some((host) => isCopy(host, one)));
  if (leader === undefined || clone === undefined) return;
  stage.judge.exclude("excluded: a name listed at another address");
  stage.judge.manuallyRemoved.add(clone.id);
  stage.runOperatorCommand({ type: "member-remove", id: clone.id, by: "cluster" }, leader);
}

/** Disarms a CORRUPT alarm that cannot clear automatically, because replacing a member needs a healthy majority. */
function disarmWithoutMajority(stage: JoinStage): void {
  const leader = stage.leaderOf();
  const replica = leader?.member?.replicated.replica;
  const alarm = replica?.alarms().find(({ type }) => type === "corrupt");
  if (leader === undefined || replica === undefined || alarm === undefined) return;
  const voters = replica.voters();
  const others = stage.machines
    .flatMap(({ directory }) => directory.identity ?? [])
    .filter(({ memberId }) => voters.includes(memberId) && memberId !== alarm.memberId);
  const healthy = others.filter(({ replacementReason }) => replacementReason === undefined);
  if (healthy.length === others.length || healthy.length > voters.length / 2 || !voters.includes(alarm.memberId))
    return;
  stage.judge.exclude("excluded: a CORRUPT alarm without a sound majority");
  stage.runOperatorCommand({ type: "alarm", action: "deactivate", alarm, by: "cluster" }, leader);
}

function intervene(stage: JoinStage, machine: JoinMachine): void {
  const { judge, timeline } = stage;
  const { identity, isForeign, isSplit } = machine.directory;
  const isLeftOver = identity?.replacementReason !== undefined && identity.clusterId !== judge.clusters.at(-1)?.id;
  const leaderIdentity = stage.leaderOf()?.directory.identity;
  const predatesEpoch =
    identity?.replacementReason === "rolled back" &&
    leaderIdentity !== undefined &&
    identity.epoch !== leaderIdentity.epoch;
  const isOtherCluster = isForeign || isSplit || isLeftOver || predatesEpoch;
  if (isOtherCluster && !stage.splitMembers.hasStopped(machine))
    judge.exclude("excluded: a directory of another cluster or epoch");
  if (isOtherCluster || (identity?.replacementReason !== undefined && !stage.plan.isAuto)) {
    machine.reboot("emptied by hand", timeline.random("operator"));
    machine.directory = new WatchedDirectory();
  }
  if (machine.waitCause === "budget" && machine.directory.files.exists(DATA_LAYOUT.repairs)) {
    judge.exclude("excluded: more damage than the budget repairs");
    machine.directory.resetRepairBudget();
  }
  const sameNameMember = stage
    .leaderOf()
    ?.member?.replicated.replica.members()
    .find(({ name, peerUrls }) => name === machine.memberName && peerUrls.join() !== machine.peerUrls.join());
  const hasItsData = identity !== undefined && identity.memberId === sameNameMember?.id;
  if (sameNameMember === undefined || hasItsData || machine.state !== "auto") return;
  judge.exclude("excluded: a name listed at another address");
  judge.manuallyRemoved.add(sameNameMember.id);
  stage.runOperatorCommand({ type: "member-remove", id: sameNameMember.id, by: "cluster" }, machine);
}
