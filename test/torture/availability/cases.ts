// The table of availability cases.
import * as failures from "./failures.ts";
import type { Scene } from "./scene.ts";
import * as tasks from "./tasks.ts";

type Role = "leader" | "follower";
type Mode = "manual" | "auto" | "passwords";

interface Row {
  readonly name: string;
  readonly play: (scene: Scene) => Promise<void>;
  /**
   * The roles of the affected member, without and with `--initial-cluster-state=auto`. Each role is a separate case.
   */
  readonly manual?: readonly Role[];
  readonly auto?: readonly Role[];
  /** The same for a cluster without `auto` in which every client logs in with a password. */
  readonly passwords?: readonly Role[];
  /** etcdctl keeps using the affected member, so its calls or streams fail against etcd too. */
  readonly etcdctlFailsOnEtcd?: true;
  /** The case depends on Keelson's file format or behavior. */
  readonly needsKeelson?: true;
  readonly needsProxies?: true;
}

export interface Case extends Omit<Row, Mode> {
  readonly role: Role;
  readonly isAuto: boolean;
  readonly hasPasswords: boolean;
}

const LEADER = ["leader"] as const;
const FOLLOWER = ["follower"] as const;
const BOTH = ["leader", "follower"] as const;

const ROWS: readonly Row[] = [
  { name: "partition", play: failures.partition, manual: BOTH, etcdctlFailsOnEtcd: true, needsProxies: true },
  { name: "crash", play: failures.crash, manual: BOTH, auto: LEADER, passwords: LEADER },
  { name: "long outage", play: failures.longOutage, manual: FOLLOWER, passwords: FOLLOWER },
  { name: "SIGTERM", play: failures.gracefulStop, manual: LEADER },
  { name: "paused process", play: failures.pause, manual: BOTH, etcdctlFailsOnEtcd: true },
  { name: "failed disk", play: failures.failedDisk, manual: LEADER },
  { name: "hung disk", play: failures.hungDisk, manual: BOTH, etcdctlFailsOnEtcd: true },
  { name: "slow disk", play: failures.slowDisk, manual: BOTH },
  { name: "full quota", play: failures.fullQuota, manual: FOLLOWER },
  { name: "lost disk", play: failures.lostDisk, manual: FOLLOWER, auto: FOLLOWER },
  { name: "damaged log", play: failures.damagedLog, manual: FOLLOWER, auto: FOLLOWER },
  { name: "reverted disk", play: failures.revertedDisk, manual: FOLLOWER, auto: FOLLOWER },
  { name: "different data", play: failures.differentData, manual: FOLLOWER, auto: FOLLOWER, needsKeelson: true },
  { name: "changed address", play: failures.changedAddress, manual: FOLLOWER, auto: FOLLOWER },
  { name: "replaced machine", play: failures.replacedMachine, auto: FOLLOWER },
  { name: "copied settings", play: failures.copiedSettings, auto: FOLLOWER },
  { name: "forced by mistake", play: failures.forcedByMistake, auto: FOLLOWER },
  { name: "add a member", play: tasks.addMember, manual: LEADER },
  { name: "replace a member", play: tasks.replaceRunningMember, manual: BOTH },
  { name: "rolling restart", play: tasks.rollingRestart, manual: LEADER, auto: LEADER, passwords: LEADER },
  { name: "backup", play: tasks.backUp, manual: LEADER },
  { name: "compaction", play: tasks.compact, manual: LEADER },
  { name: "defragmentation", play: tasks.defragment, manual: BOTH },
  { name: "stalled reader", play: tasks.stalledReader, manual: LEADER },
  { name: "full disk", play: failures.fullDisk, manual: BOTH, auto: FOLLOWER, passwords: FOLLOWER },
];

/** Cases that need the same kind of cluster are adjacent, so that they can share one. */
const CASES: readonly Case[] = [
  ...ROWS.flatMap((row) => casesOf(row, "manual")),
  ...ROWS.flatMap((row) => casesOf(row, "auto")),
  ...ROWS.flatMap((row) => casesOf(row, "passwords")),
];

function casesOf(row: Row, mode: Mode): readonly Case[] {
  return (row[mode] ?? []).map((role) => ({
    ...row,
    name: `${row.name} (${role}${mode === "manual" ? "" : ` with ${mode}`})`,
    role,
    isAuto: mode === "auto",
    hasPasswords: mode === "passwords",
  }));
}

/** Returns the cases whose name contains one of the comma-separated `words`. The word "manual" selects that mode. */
export function casesNamed(words: string): readonly Case[] {
  return CASES.filter(({ name, isAuto, hasPasswords }) =>
    words.split(",").some((word) => (word === "manual" ? !isAuto && !hasPasswords : name.includes(word))),
  );
}
