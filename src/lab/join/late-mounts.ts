// Episodes in which members start before their disks are mounted, as after a power failure.
import { idText } from "../../db/member/index.ts";
import { DATA_LAYOUT } from "../engine/index.ts";
import { DATA_DIRECTORY } from "./directory.ts";
import { recovery } from "./ending.ts";
import type { JoinMachine } from "./machine.ts";
import { broken, drawVictims, identityOn, idOn, noteVictims, type Scene } from "./scene.ts";
import { expect, type Waiting, wait } from "./waiting.ts";

const RULE = "a late disk costs no data";
const LATE_MS_MAX = 6000;
/** Less than a seed listens. Empty seeds that all run for longer begin a cluster, as if every disk were wiped. */
const LAST_LATE_MS_MAX = 2500;
/** The member waits this long for the disk of its log. */
const MOUNT_MS = 30_000;

/** The data volumes of some machines, or of all. One seed boots only when the others have theirs. */
export function* mountVolumesLate(scene: Scene): Waiting {
  const { stage, random } = scene;
  const victims = drawVictims(scene);
  const ids = new Map(victims.map((machine) => [machine, idOn(machine)]));
  // A member that starts without its volume may be replaced like one that has lost it.
  for (const id of ids.values()) stage.judge.removedByHand.add(id);
  const boots = victims.map((machine) => ({ machine, ...unmount(scene, machine, DATA_DIRECTORY) }));
  const last = boots.find(({ machine }) => machine === stage.machines[0]);
  for (const group of [boots.filter((boot) => boot !== last), boots.filter((boot) => boot === last)]) {
    const lateMsMax = group[0] === last ? LAST_LATE_MS_MAX : LATE_MS_MAX;
    for (const { machine, start, mount } of group) {
      start();
      stage.timeline.queue.after(random.float() * lateMsMax, () => {
        // No member can take back what it has done on the bare mount point, so its volume comes with the next boot.
        const reboot = identityOn(machine) && machine.crash("reboot", random);
        if (reboot === undefined) stage.counts["volumes mounted under a waiting member"]++;
        mount();
        reboot?.();
      });
    }
    yield* wait(stage, lateMsMax);
  }
  yield* recovery(stage);
  for (const [machine, id] of ids)
    if (idOn(machine) !== id && !machine.directory.files.exists(`${DATA_LAYOUT.member}.removed-${idText(id)}`))
      broken(RULE, `the volume of ${machine.name} has lost its identity`);
}

export function mountLogsLate(scene: Scene): Waiting {
  return requireLogsInTime(scene, drawVictims(scene));
}

function* requireLogsInTime(scene: Scene, victims: readonly JoinMachine[]): Waiting {
  const { stage, random } = scene;
  const ids = new Map(victims.map((machine) => [machine, idOn(machine)]));
  for (const machine of ids.keys()) {
    const { start, mount } = unmountLog(scene, machine);
    start();
    stage.timeline.queue.after(random.float() * LATE_MS_MAX, mount);
  }
  yield* wait(stage, LATE_MS_MAX);
  yield* recovery(stage);
  for (const [machine, id] of ids)
    if (idOn(machine) !== id) broken(RULE, `${machine.name} is replaced, although its log came in time`);
}

/**
 * The members are replaced. At their next start, the logs of their former ids cover the new ones, and they are replaced
 * again. At a third start the disks are late once more, and the logs on the mount points must not be taken for theirs.
 */
export function* mountLogTooLate(scene: Scene): Waiting {
  const { stage, random } = scene;
  const boots = noteVictims(stage, scene.minority).map((machine) => ({
    machine,
    id: idOn(machine),
    ...unmountLog(scene, machine),
  }));
  for (const { start } of boots) start();
  yield* wait(stage, MOUNT_MS - 1000);
  for (const { machine, id } of boots)
    if (idOn(machine) !== id) broken(RULE, `${machine.name} doesn't wait for the disk of its log`);
  yield* expect(stage, { rule: RULE, expected: "the members without logs are replaced" }, () =>
    boots.every(({ machine }) => machine.member?.isReady),
  );
  yield* recovery(stage);
  for (const { machine, mount } of boots) {
    const start = machine.crash("reboot", random);
    mount();
    machine.directory.distrust("damaged");
    start();
  }
  yield* recovery(stage);
  yield* requireLogsInTime(scene, scene.minority);
}

function unmountLog(scene: Scene, machine: JoinMachine): ReturnType<typeof unmount> {
  machine.settings = { ...machine.settings, walDir: DATA_LAYOUT.wal };
  return unmount(scene, machine, DATA_LAYOUT.wal);
}

/** Crashes the machine. It stays down until `start` is called. */
function unmount({ stage, random }: Scene, machine: JoinMachine, directory: string): { start(): void; mount(): void } {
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
