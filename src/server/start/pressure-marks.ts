// Decides whether --auto-compaction-under-pressure=if-new, the default, applies to a cluster.
//
// Compaction must not surprise clients that rely on a complete history, so the decision is made once, at the bootstrap.
// Each member records it in its identity file, and a joining member copies it from a peer. There are two marks, because
// up to 0.7.1 the flag was off by default: a cluster that was bootstrapped with it then, and runs without it now, keeps
// its history.
import type { StartConfig } from "../config/start-config.ts";
import { dataLayout, type MemberIdentity, readIdentity } from "../identity/index.ts";

interface PressureMarks {
  readonly compactsUnderPressure: boolean;
  readonly compactsByDefault: boolean;
}

/** Returns the marks that a starting member records. `isBootstrap` is true until the cluster's first election. */
export function pressureMarksOf(config: StartConfig, identity: MemberIdentity, isBootstrap: boolean): PressureMarks {
  const { backup, compactsUnderPressure = false, compactsByDefault = false } = identity;
  if (!isBootstrap) return { compactsUnderPressure, compactsByDefault };
  // A restore sets `compactsByDefault` in advance if it discards the history. A conversion from etcd never does.
  const hasEarlierHistory = backup !== undefined && !compactsByDefault;
  const isNew = config.compactionUnderPressure !== "off" && !hasEarlierHistory && !config.retainsAllHistory;
  return { compactsUnderPressure: isNew || config.compactionUnderPressure === "on", compactsByDefault: isNew };
}

/** Whether "if-new" means "on" for this member. */
export function isMarkedForPressure({ isPressureFlagExplicit }: StartConfig, identity: MemberIdentity): boolean {
  return (isPressureFlagExplicit ? identity.compactsUnderPressure : identity.compactsByDefault) === true;
}

/** Returns false if the member certainly keeps its history. It can be called before the directory is locked. */
export function mayCompactUnderPressure(config: StartConfig): boolean {
  if (config.compactionUnderPressure !== "if-new") return config.compactionUnderPressure === "on";
  try {
    const identity = readIdentity(dataLayout(config).identity);
    return identity === undefined || isMarkedForPressure(config, identity);
  } catch {
    return false; // the startup reports or repairs an unreadable identity file
  }
}
