// The settings of a member, and the options of its replica that follow from them.
import type { MemberId, Prng } from "../../base/index.ts";
import { nodeIdOf, type ReplicaLimits, type ReplicaOptions } from "../replica/index.ts";

/** The mode of automatic compaction. */
export type AutoCompaction =
  | { readonly mode: "off" }
  | { readonly mode: "periodic"; readonly periodMs: number }
  | { readonly mode: "revision"; readonly revisions: number };

/** The settings that don't depend on the host. Times in ms, sizes in bytes. */
export interface MemberConfig {
  readonly name: string;
  readonly advertiseClientUrls: readonly string[];
  /** Part of the ids of added members. */
  readonly initialClusterToken: string;
  /** Under "auto", the leader has damaged members replaced, and the first election after a restart waits for all voters. */
  readonly initialClusterState?: "new" | "existing" | "auto";
  /** The leader removes a dead voter when this many others answer. Undefined: never. */
  readonly clusterSize?: number | undefined;
  readonly heartbeatIntervalMs: number;
  readonly electionTimeoutMs: number;
  /** Under "auto", how long the first election after a restart waits for all voters. Default: ten election timeouts. */
  readonly firstElectionWaitMs?: number | undefined;
  readonly snapshotCount: number;
  /** See ReplicaLimits.logBytesMax. Default: `memory.writeBytes`. */
  readonly logBytesMax?: number;
  readonly strictReconfigCheck: boolean;
  readonly learnersMax: number;
  /** Infinity: no quota. */
  readonly quotaBytes: number;
  readonly requestBytesMax: number;
  readonly autoCompaction: AutoCompaction;
  /**
   * Whether the oldest history is compacted before it fills the quota or the memory. "if-new": only if the cluster began
   * with this setting, see MemberStorage.beganUnderPressureCompaction.
   */
  readonly compactionUnderPressure: "on" | "off" | "if-new";
  /** A NOSPACE alarm that a member raised itself ends when there is room. Compaction under pressure implies it. */
  readonly endsSpaceAlarm?: boolean;
  /** The interval of the leader's hash checks; 0: only when a member starts. */
  readonly corruptCheckMs: number;
  /** The store is defragmented after the start if it has this many unused bytes; 0: never. */
  readonly startDefragmentBytesMin: number;
  /** A turn that takes this long is logged. */
  readonly warningApplyMs: number;
  readonly memory: {
    /** SpaceLimits.memoryBytesMax. */
    readonly storeBytes: number;
    /** For each of the pending proposals, the log, and the rows that aren't durable. */
    readonly writeBytes: number;
  };
  /** See ReplicaOptions.isAlone. */
  readonly isAlone?: boolean;
  /** Overrides the replica's limits. Small ones let a short test reach rare paths. */
  readonly replicaLimits?: Partial<ReplicaLimits>;
}

/** Bytes around a request in the log. */
const COMMAND_OVERHEAD_BYTES = 64 * 1024;

/** The default of `firstElectionWaitMs`, in election timeouts. */
const UNANIMOUS_START_TIMEOUTS = 10;

/** The shortest election timeout in ticks. Each timeout is drawn from one to two times this. */
export function electionTicksOf({ electionTimeoutMs, heartbeatIntervalMs }: MemberConfig): number {
  return Math.ceil(electionTimeoutMs / heartbeatIntervalMs);
}

function unanimousStartTicksOf(config: MemberConfig): number {
  if (config.firstElectionWaitMs === undefined) return UNANIMOUS_START_TIMEOUTS * electionTicksOf(config);
  return Math.ceil(config.firstElectionWaitMs / config.heartbeatIntervalMs);
}

/** The settings of a member whose cluster is known, so that "if-new" is decided. */
export function configFor(
  config: MemberConfig,
  { beganUnderPressureCompaction }: { readonly beganUnderPressureCompaction?: boolean },
): MemberConfig {
  if (config.compactionUnderPressure !== "if-new") return config;
  return { ...config, compactionUnderPressure: beganUnderPressureCompaction === true ? "on" : "off" };
}

/** Draws the seed of the election timeouts, and the incarnation, from `random`. */
export function replicaOptions(
  config: MemberConfig,
  { memberId, isFirstStart }: { readonly memberId: MemberId; readonly isFirstStart?: boolean },
  random: Pick<Prng, "uint32">,
): ReplicaOptions {
  // A new cluster has no older volumes.
  const distrustsVolumes = config.initialClusterState === "auto" && !isFirstStart;
  const { quotaBytes, snapshotCount, learnersMax, strictReconfigCheck } = config;
  const { storeBytes, writeBytes } = config.memory;
  const commandBytesMax = config.requestBytesMax + COMMAND_OVERHEAD_BYTES;
  return {
    raft: {
      id: nodeIdOf(memberId),
      seed: `${random.uint32()}/${random.uint32()}`,
      tickMs: config.heartbeatIntervalMs,
      heartbeatTicks: 1,
      transport: "stream",
      electionTimeoutTicks: electionTicksOf(config),
      unanimousStartTicks: distrustsVolumes ? unanimousStartTicksOf(config) : 0,
      commandBytesMax,
    },
    incarnation: random.uint32(),
    isAlone: config.isAlone,
    limits: {
      quotaBytes: Number.isFinite(quotaBytes) ? quotaBytes : 0,
      memoryBytesMax: storeBytes,
      logBytesMax: config.logBytesMax ?? writeBytes,
      unflushedBytesMax: writeBytes,
      pendingBytesMax: Math.max(writeBytes, commandBytesMax),
      snapshotCount,
      learnersMax,
      strictReconfigCheck,
      compactsUnderPressure: config.compactionUnderPressure === "on",
      ...config.replicaLimits,
    },
  };
}
