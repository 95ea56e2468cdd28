// Episodes in which an accident creates a second cluster at the addresses of the first.
import { peerClusterId } from "../../db/join/index.ts";
import { WatchedDirectory } from "./directory.ts";
import { Clients, hasKey } from "./episode-clients.ts";
import { type EpisodeContext, identityOn, idOn, recordVictimCoverage, throwViolation } from "./episode-context.ts";
import type { JoinMachine } from "./machine.ts";
import { recoveryWithOperator } from "./operator.ts";
import { REACH_MS } from "./split-members.ts";
import { checkThroughout, expectEventually, type VirtualWait, wait } from "./waiting.ts";

const SPLIT_RULE = "a split member acknowledges nothing";
const SURVIVOR_RULE = "another history never overwrites a survivor";
/** Long enough for an election, and for the new leader to call the missing member for REACH_MS. */
export const LONG_OUTAGE_MS = REACH_MS + 3000;
const WRITING_MS_MAX = 4000;
/** Long enough for the survivors to reconnect, and for a leader to send them a snapshot. */
const OBSERVATION_MS = 6000;

interface Split {
  /** "wipe" needs the first member of a cluster that grew without `auto`. */
  readonly accident: "wipe" | "restore" | "force";
  readonly victim: JoinMachine;
  readonly outageMs: number;
  /** Whether the other members are stopped too, so that their first election waits for the victim. */
  readonly stopsAll?: boolean;
}

/** Splits a member from its cluster, in a random way. */
export function splitOneMember(scene: EpisodeContext): VirtualWait {
  const { stage, random, minority } = scene;
  const grewByHand = !stage.plan.isAuto && stage.plan.sizes.length > 1;
  const accident = grewByHand && random.chance(0.7) ? "wipe" : random.pick(["restore", "force"] as const);
  const victim = (accident === "wipe" ? stage.machines[0] : undefined) ?? minority[0];
  const outageMs = random.chance(0.7) ? LONG_OUTAGE_MS : 0;
  return split(scene, { accident, victim, outageMs, stopsAll: random.chance(0.4) });
}

/** Makes a member the only voter of a second cluster. split-members.ts checks it, and the operator then replaces it. */
export function* split(
  { stage, random }: Pick<EpisodeContext, "stage" | "random">,
  { accident, victim, outageMs, stopsAll = false }: Split,
): VirtualWait {
  const { network } = stage;
  const restart = victim.crash(accident, random);
  const others = stopsAll ? stage.machines.filter((machine) => machine !== victim) : [];
  const starts = others.map((machine) => machine.crash("stopped", random));
  yield* wait(stage, outageMs);
  if (accident !== "force") victim.directory = new WatchedDirectory();
  if (accident === "wipe") victim.state = "new";
  else victim.operatorError = accident === "force" ? { type: "force", despiteLeader: false } : { type: "restore" };
  // A member rejects --force-new-cluster while it can reach its cluster.
  const heal = accident === "force" ? network.cut((from, to) => from === victim.name || to === victim.name) : undefined;
  restart();
  const expected = `${victim.name} has a second cluster`;
  yield* expectEventually(stage, { rule: SPLIT_RULE, expected }, () => victim.directory.isSplit);
  heal?.();
  for (const start of starts) start();
  yield* expectEventually(stage, { rule: SPLIT_RULE, expected: `${victim.name} rejects writes` }, () =>
    stage.splitMembers.hasStopped(victim),
  );
  yield* recoveryWithOperator(stage);
}

/**
 * Starts a majority with empty disks while the survivors are down or unreachable. Without `auto`, it bootstraps a
 * second cluster with the same cluster ID and member IDs. The survivors then return, and must keep their data. Once the
 * majority has its original disks again, the cluster must continue with every acknowledged write.
 */
export function* bootstrapAgain(scene: EpisodeContext): VirtualWait {
  const { stage, random, minority: survivors, majority } = scene;
  const keys = [...(stage.judge.clusters.at(-1)?.acknowledged ?? [])];
  const ids = new Map(recordVictimCoverage(stage, survivors).map((machine) => [machine, idOn(machine)]));
  yield* restartUnchecked(scene);
  const returns = survivors.map((machine) =>
    random.chance(0.5)
      ? machine.crash("away", random)
      : stage.network.cut((from, to) => from === machine.name || to === machine.name),
  );
  const originals = majority.map((machine) => ({ machine, directory: machine.directory, state: machine.state }));
  for (const machine of majority) {
    machine.reboot("a failed mount", random);
    machine.directory = new WatchedDirectory();
    machine.state = "new";
  }
  const clients = new Clients(stage, SURVIVOR_RULE, majority);
  yield* clients.awaitWrite();
  yield* clients.runDuring(wait(stage, random.float() * WRITING_MS_MAX));
  // Each restart raises the second cluster's term, which may then be above or below the term of the survivors.
  for (let left = random.pick([0, 0, 1, 3]); left > 0; left--) {
    for (const machine of majority) machine.reboot("restart", random);
    yield* clients.awaitWrite();
  }
  for (const comeBack of returns) comeBack();
  const requireIntact = (): void => {
    for (const [machine, id] of ids) {
      const identity = identityOn(machine);
      if (identity?.memberId !== id || identity.removed || identity.forked || identity.unfit !== undefined)
        throwViolation(SURVIVOR_RULE, `${machine.name} has given up its data for the second cluster`);
      if (clients.haveWrittenTo(machine))
        throwViolation(SURVIVOR_RULE, `${machine.name} has keys of the second cluster`);
    }
  };
  yield* clients.runDuring(checkThroughout(stage, OBSERVATION_MS, requireIntact));
  yield* clients.awaitWrite();
  clients.close();
  for (const machine of survivors) requireKeys(machine, keys);
  for (const { machine, directory, state } of originals) {
    machine.reboot("the original disk", random);
    Object.assign(machine, { directory, state });
  }
  yield* awaitReady(scene);
  yield* wait(stage, WRITING_MS_MAX);
  requireIntact();
  for (const machine of stage.machines) requireKeys(machine, keys);
}

/**
 * Restarts all members without the checks of Raft's invariants, which cannot tell two clusters with equal IDs apart.
 */
function* restartUnchecked(scene: EpisodeContext): VirtualWait {
  const { stage, random, minority } = scene;
  const identity = identityOn(minority[0]);
  if (identity !== undefined) stage.foreignIds.add(peerClusterId(identity));
  for (const machine of stage.machines) machine.reboot("restart", random);
  yield* awaitReady(scene);
  yield* wait(stage, WRITING_MS_MAX);
}

function awaitReady({ stage }: EpisodeContext): VirtualWait {
  return expectEventually(stage, { rule: SURVIVOR_RULE, expected: "all members are ready" }, () =>
    stage.machines.every(({ server }) => server?.member?.isReady),
  );
}

function requireKeys({ name, server }: JoinMachine, keys: readonly string[]): void {
  const lost = keys.find((key) => !hasKey(server?.member?.replicated, key));
  if (lost !== undefined) throwViolation(SURVIVOR_RULE, `${name} lacks key ${lost} of the first cluster`);
}
