// Scripted scenarios (episodes) in which all volumes are restored from snapshots, and a majority of the snapshots are
// older than the rest.
//
// This can lose committed entries, so Raft's invariants are no longer checked. The episodes check the results that
// clients see instead.
import { peerClusterId } from "../../db/join/index.ts";
import { idText } from "../../db/member/index.ts";
import { DATA_LAYOUT } from "../engine/index.ts";
import { WatchedDirectory } from "./directory.ts";
import { Clients, hasKey } from "./episode-clients.ts";
import { type EpisodeContext, identityOn, idOn, recordVictimCoverage, throwViolation } from "./episode-context.ts";
import type { JoinMachine } from "./machine.ts";
import type { JoinStage } from "./stage.ts";
import { expectEventually, type VirtualWait, wait } from "./waiting.ts";

// Rule names are stored in reports and cannot change. ../rules/join.ts defines their meaning, and
// cli/lab/simulate/counter-labels.ts has readable labels for the coverage counters.

/** A member whose log has diverged ("forked") from the cluster's log must not serve clients. */
const DIVERGENCE_RULE = "a forked member serves nothing";
/** When all members start together, a member that was restored from an older snapshot must not become the leader. */
const ELECTION_RULE = "an older volume wins no election at a common start";
/** Long enough for some writes, and for their commit index to reach the disks. */
const SNAPSHOT_GAP_MS = 2000;
const START_SPREAD_MS = 3000;
const OBSERVATION_MS = 3000;

interface RestoredCluster {
  /** For each machine, the function that starts it. */
  readonly boots: ReadonlyMap<JoinMachine, () => void>;
  /** Acknowledged keys that the newer volumes have. */
  readonly keys: readonly string[];
}

/** Starts all members within START_SPREAD_MS. Every write that exists on any volume must survive. */
export function* restoreTogether(scene: EpisodeContext): VirtualWait {
  const { stage, random } = scene;
  const { boots, keys } = yield* restore(scene);
  recordVictimCoverage(stage, scene.majority);
  for (const boot of boots.values()) stage.timeline.queue.after(random.float() * START_SPREAD_MS, boot);
  yield* expectEventually(stage, { rule: ELECTION_RULE, expected: "all members are ready" }, () =>
    stage.machines.every(({ server }) => server?.member?.isReady),
  );
  for (const { name, server } of stage.machines) {
    const lost = keys.find((key) => !hasKey(server?.member?.replicated, key));
    if (lost !== undefined) throwViolation(ELECTION_RULE, `${name} lacks key ${lost}, which was on a restored volume`);
  }
}

/**
 * Starts the members with the newest data last. By then, the other members have elected a leader and written
 * conflicting entries, so the late members must stop serving and preserve their data. The other members must accept
 * writes, and no linearizable read may be stale.
 */
export function* restoreNewestLast(scene: EpisodeContext): VirtualWait {
  const { stage, random, minority, majority } = scene;
  const { boots } = yield* restore(scene);
  const clients = new Clients(stage, DIVERGENCE_RULE);
  for (const machine of majority) boots.get(machine)?.();
  yield* clients.awaitWrite();
  const ids = new Map(recordVictimCoverage(stage, minority).map((machine) => [machine, idOn(machine)]));
  for (const machine of minority) boots.get(machine)?.();
  // A leader that has compacted its log sends a snapshot, so the divergence goes undetected.
  const isSettled = (machine: JoinMachine): boolean =>
    identityOn(machine)?.forked === true || (stage.plan.hasShortLogs && machine.server?.member?.isReady === true);
  yield* clients.runDuring(
    expectEventually(stage, { rule: DIVERGENCE_RULE, expected: "the diverged members stop" }, () =>
      minority.every(isSettled),
    ),
  );
  const diverged = minority.filter((machine) => identityOn(machine)?.forked);
  stage.counts["members that fork"] += diverged.length;
  for (const machine of diverged) {
    if (random.chance(0.5)) machine.reboot("restart", random);
    const alarm = { memberId: idOn(machine), type: "corrupt" } as const;
    if (random.chance(0.5)) clients.execute({ type: "alarm", action: "activate", alarm, by: "cluster" });
  }
  yield* clients.runDuring(wait(stage, OBSERVATION_MS));
  yield* clients.awaitWrite();
  for (const machine of diverged) {
    if (machine.server?.member !== undefined)
      throwViolation(DIVERGENCE_RULE, `${machine.name} is still serving with a diverged log`);
    if (idOn(machine) !== ids.get(machine))
      throwViolation(DIVERGENCE_RULE, `${machine.name} was replaced without an operator's request`);
  }
  if (stage.plan.isAuto) for (const machine of diverged) yield* removeAndRejoin(stage, machine, clients);
}

/** Removes the diverged member as an operator would, and checks that it rejoins and quarantines its old data. */
function* removeAndRejoin(stage: JoinStage, machine: JoinMachine, clients: Clients): VirtualWait {
  const id = idOn(machine);
  const expected = `${machine.name} joins again`;
  for (const _ of expectEventually(
    stage,
    { rule: DIVERGENCE_RULE, expected },
    () => machine.server?.member?.isReady === true,
  )) {
    if (machine.waitCause === "forked") clients.execute({ type: "member-remove", id, by: "cluster" });
    yield;
  }
  if (!machine.directory.files.exists(`${DATA_LAYOUT.member}.forked-${idText(id)}`))
    throwViolation(DIVERGENCE_RULE, `${machine.name} has not kept its diverged data`);
}

function* restore({ stage, random, minority, majority }: EpisodeContext): Generator<void, RestoredCluster> {
  const { machines, judge, foreignIds } = stage;
  const takeSnapshots = (group: readonly JoinMachine[]) =>
    group.map((machine) => [machine, machine.directory.files.copy()] as const);
  const older = takeSnapshots(majority);
  yield* wait(stage, SNAPSHOT_GAP_MS);
  const keys = [...(judge.clusters.at(-1)?.acknowledged ?? [])];
  yield* wait(stage, SNAPSHOT_GAP_MS);
  const volumes = [...older, ...takeSnapshots(minority)];
  const identity = identityOn(minority[0]);
  if (identity !== undefined) foreignIds.add(peerClusterId(identity));
  const boots = new Map(machines.map((machine) => [machine, machine.crash("restore", random)]));
  for (const [machine, files] of volumes) {
    machine.directory = new WatchedDirectory(files);
    machine.inspectDirectory();
  }
  return { boots, keys };
}
