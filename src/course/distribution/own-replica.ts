// Runs Keelson's own replica in virtual time. A run takes about a tenth of a second.
import type { TraceEvent } from "../../lab/trace/index.ts";
import { CourseReplica, courseSettings } from "../replica/index.ts";
import type { CourseConfig } from "../runner/config/config.ts";
import type { RunResult } from "../runner/result/result.ts";
import { runVirtually, type VirtualReplicaFactory } from "../runner/virtual-host.ts";
import { MemoryDisk } from "./memory-disk.ts";

/** Executes one run, which the config and seed fully determine. `observe` receives every event. */
export function runOwnReplica(
  config: CourseConfig,
  { seed, observe }: { readonly seed: string; readonly observe?: (event: TraceEvent) => void },
): RunResult {
  const makeReplica = createReplicaFactory();
  return runVirtually({ config, seed, tickMs: courseSettings.raft.tickMs, makeReplica, ...(observe && { observe }) });
}

/** Returns a replica factory for one run. A restarted replica keeps its disk, like a real state directory. */
function createReplicaFactory(): VirtualReplicaFactory {
  const disks = new Map<string, MemoryDisk>();
  return ({ id, others, seed, now }) => {
    const disk = disks.get(id) ?? new MemoryDisk();
    disks.set(id, disk);
    return new CourseReplica({ id, others, seed, now, ...disk.replicaOptions() });
  };
}
