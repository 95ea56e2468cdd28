// Episodes in which members start before their disks are mounted, as after a power failure.
//
// The member ID on a late data volume must not be overwritten: the member either keeps that ID, or moves the old files
// to a separate directory and rejoins. A member whose log disk is mounted late must wait for the disk and keep its ID.
import { idText } from "../../db/member/index.ts";
import { DATA_LAYOUT } from "../engine/index.ts";
import { DATA_DIRECTORY } from "./directory.ts";
import {
  type EpisodeContext,
  identityOn,
  idOn,
  pickVictims,
  recordVictimCoverage,
  throwViolation,
} from "./episode-context.ts";
import type { JoinMachine } from "./machine.ts";
import { awaitRecovery } from "./recovery.ts";
import { expectEventually, type VirtualWait, wait } from "./waiting.ts";

const RULE = "a late disk costs no data";
const LATE_MS_MAX = 6000;
/**
 * Shorter than the wait before a bootstrap. If all initial members ran with empty directories for longer, they would
 * bootstrap a new cluster, as if every disk had been wiped.
 */
const LAST_LATE_MS_MAX = 2500;
/** How long a member waits for its WAL disk to be mounted. */
const MOUNT_MS = 30_000;

/** Mounts some or all data volumes late. The first host boots only after the other volumes have been mounted. */
export function* mountVolumesLate(scene: EpisodeContext): VirtualWait {
  const { stage, random } = scene;
  const victims = pickVictims(scene);
  const ids = new Map(victims.map((machine) => [machine, idOn(machine)]));
  // A member that starts without its volume may be replaced like one that has lost it.
  for (const id of ids.values()) stage.judge.manuallyRemoved.add(id);
  const boots = victims.map((machine) => ({ machine, ...unmount(scene, machine, DATA_DIRECTORY) }));
  const last = boots.find(({ machine }) => machine === stage.machines[0]);
  for (const group of [boots.filter((boot) => boot !== last), boots.filter((boot) => boot === last)]) {
    const lateMsMax = group[0] === last ? LAST_LATE_MS_MAX : LATE_MS_MAX;
    for (const { machine, start, mount } of group) {
      start();
      stage.timeline.queue.after(random.float() * lateMsMax, () => {
        // If the member has already written an identity to the bare mount point, mount the volume during a reboot.
        const reboot = identityOn(machine) && machine.crash("reboot", random);
        if (reboot === undefined) stage.counts["volumes mounted under a waiting member"]++;
        mount();
        reboot?.();
      });
    }
    yield* wait(stage, lateMsMax);
  }
  yield* awaitRecovery(stage);
  for (const [machine, id] of ids)
    if (idOn(machine) !== id && !machine.directory.files.exists(`${DATA_LAYOUT.member}.removed-${idText(id)}`))
      throwViolation(RULE, `the volume of ${machine.name} has lost its identity`);
}

export function mountLogsLate(scene: EpisodeContext): VirtualWait {
  return requireLogsInTime(scene, pickVictims(scene));
}

function* requireLogsInTime(scene: EpisodeContext, victims: readonly JoinMachine[]): VirtualWait {
  const { stage, random } = scene;
  const ids = new Map(victims.map((machine) => [machine, idOn(machine)]));
  for (const machine of ids.keys()) {
    const { start, mount } = unmountLog(scene, machine);
    start();
    stage.timeline.queue.after(random.float() * LATE_MS_MAX, mount);
  }
  yield* wait(stage, LATE_MS_MAX);
  yield* awaitRecovery(stage);
  for (const [machine, id] of ids)
    if (idOn(machine) !== id)
      throwViolation(RULE, `${machine.name} is replaced, although its WAL disk was mounted in time`);
}

/**
 * Leaves the WAL disks unmounted beyond the timeout, over three starts:
 * 1. The members time out and are replaced. They write their new WALs to the bare mount points.
 * 2. The disks are mounted, so the old WALs hide the new WALs, and the members are replaced again.
 * 3. The disks are late again. The members must not mistake the WALs on the mount points for their own.
 */
export function* mountLogTooLate(scene: EpisodeContext): VirtualWait {
  const { stage, random } = scene;
  const boots = recordVictimCoverage(stage, scene.minority).map((machine) => ({
    machine,
    id: idOn(machine),
    ...unmountLog(scene, machine),
  }));
  for (const { start } of boots) start();
  yield* wait(stage, MOUNT_MS - 1000);
  for (const { machine, id } of boots)
    if (idOn(machine) !== id) throwViolation(RULE, `${machine.name} doesn't wait for its WAL disk`);
  yield* expectEventually(stage, { rule: RULE, expected: "the members without logs are replaced" }, () =>
    boots.every(({ machine }) => machine.member?.isReady),
  );
  yield* awaitRecovery(stage);
  for (const { machine, mount } of boots) {
    const start = machine.crash("reboot", random);
    mount();
    machine.directory.markForReplacement("damaged");
    start();
  }
  yield* awaitRecovery(stage);
  yield* requireLogsInTime(scene, scene.minority);
}

function unmountLog(scene: EpisodeContext, machine: JoinMachine): ReturnType<typeof unmount> {
  machine.settings = { ...machine.settings, walDir: DATA_LAYOUT.wal };
  machine.directory.recordFault("unmounted log");
  return unmount(scene, machine, DATA_LAYOUT.wal);
}

/** Crashes the machine and unmounts `directory`. The machine stays down until `start` is called. */
function unmount(
  { stage, random }: EpisodeContext,
  machine: JoinMachine,
  directory: string,
): { start(): void; mount(): void } {
  const start = machine.crash("power failure", random);
  const mount = machine.directory.files.unmount(directory);
  machine.inspectDirectory();
  return {
    start,
    mount() {
      stage.annotate(`${directory} is mounted on ${machine.name}`);
      mount();
    },
  };
}
