// Generates the plan of a run from its seed: the cluster, its limits, and the apps. Each feature is enabled in only a
// fraction of the seeds (swarm testing).
import { Prng } from "../../base/index.ts";
import type { ClientOptions } from "../../client/index.ts";
import { PAGE_SIZES, type PageSizes } from "../../client/internal/index.ts";
import { type ApiOptions, TokenExpiry } from "../../db/api/index.ts";
import type { SeedOptions } from "../engine/index.ts";
import { randomThresholds } from "../simulator/index.ts";
import type { RunUser } from "./users.ts";

/** The activities that apps run in addition to key-value calls, and the probability that a seed includes each. */
const ACTIVITY_CHANCES = {
  watch: 0.45,
  stream: 0.15,
  batch: 0.1,
  lease: 0.25,
  lock: 0.35,
  campaign: 0.2,
  queue: 0.18,
  eviction: 0.1,
  overlap: 0.2,
  job: 0.2,
  observe: 0.4,
  list: 0.15,
  expiry: 0.25,
  recipes: 0.12,
};
/** These activities are checked most strictly without faults, so every fault-free seed includes them. */
const FAULT_FREE_ACTIVITIES: readonly SideActivity[] = ["expiry", "recipes"];
/** The probability that an app joins an activity of its seed. It is high so that apps contend with each other. */
const PARTICIPATION_CHANCE = 0.75;
export type SideActivity = keyof typeof ACTIVITY_CHANCES | "mixed calls" | "keep-alive stream";
const SIDE_ACTIVITIES = Object.keys(ACTIVITY_CHANCES) as readonly (keyof typeof ACTIVITY_CHANCES)[];

const BASIC_REGISTERS = ["key", "lease", "user", "role", "learner"] as const;
/** These need authentication. */
const AUTH_REGISTERS = ["password", "root role", "read permission", "write permission"] as const;
export type RegisterName = (typeof BASIC_REGISTERS | typeof AUTH_REGISTERS)[number];

/** The reasons why members temporarily reject valid writes: a full queue, a full store, or an operator's alarm. */
const SHORTAGES = ["proposals", "quota", "NOSPACE", "CORRUPT"] as const;
export type Shortage = (typeof SHORTAGES)[number];

/** One process with one client, which all its activities share. */
export interface AppPlan {
  readonly name: string;
  readonly user: RunUser;
  /** The number of concurrent loops that make key-value calls. */
  readonly callers: number;
  readonly activities: readonly SideActivity[];
  readonly requestTimeoutMs: number;
  /** If defined, key-value calls are cancelled after this time. */
  readonly cancelAfterMs: number | undefined;
  readonly pageSizes: PageSizes;
  /** Connection timeouts, or undefined for the client's defaults. */
  readonly dialing: Pick<ClientOptions, "dialTimeoutMs" | "dialKeepAliveTimeMs" | "dialKeepAliveTimeoutMs"> | undefined;
}

export interface RunPlan {
  readonly cluster: Required<Pick<SeedOptions, "size" | "config" | "api" | "hasSecret" | "freeSpace">>;
  /**
   * The run has no faults, leader changes, membership changes or token key rotations. No call may then fail, and no
   * lease may be lost.
   */
  readonly isFaultFree: boolean;
  /** The only faults are member restarts and clock jumps. No messages are delayed, so keys must expire on time. */
  readonly hasOnlyRestarts: boolean;
  /** The wall clocks of members differ, and jump. */
  readonly hasClockJumps: boolean;
  readonly hasAuth: boolean;
  /** Undefined if tokens never expire. */
  readonly tokenTtlMs: number | undefined;
  readonly compacts: boolean;
  readonly hasAdmin: boolean;
  readonly hasFreshReads: boolean;
  readonly hasFailingLink: boolean;
  readonly hasReleasedLocks: boolean;
  /** The limit on the calls that each app has in flight, or undefined for the default, which no app reaches. */
  readonly callsInFlightMax: number | undefined;
  readonly hasWideBatch: boolean;
  /** The number of unrelated permanent keys under the lock's prefix, and under the election's prefix. */
  readonly unrelatedKeyCount: number;
  /** The chance that the connection of a sampled request is reset or stalled. */
  readonly connectionFaultChance: number;
  /** Whether faults are injected into individual peer connections. */
  readonly hasPeerFaults: boolean;
  /** Whether a member receives bursts of calls while a fault is injected into it. */
  readonly hasRequestBursts: boolean;
  readonly shortage: Shortage | undefined;
  /** The register that clients of all members contend for. */
  readonly register: RegisterName | undefined;
  /** One member hangs after the recovery. */
  readonly hasHang: boolean;
  /** The number of batches with large values. */
  readonly largeBatches: number;
  /** The number of members that the operator replaces. */
  readonly replacements: number;
  /**
   * If defined, the members compact automatically with this retention, and workloads/retention.ts replaces the apps.
   */
  readonly retentionMs: number | undefined;
  readonly faultsMs: number;
  readonly apps: readonly AppPlan[];
}

/** The possible durations of a fault round. All faults of a round end before the next round starts. */
export const ROUND_MS = { brief: 2500, short: 5000, long: 11_000 };

/** A member splits a watch response that exceeds this by 512 KiB. */
export const SMALL_REQUEST_BYTES_MAX = 262_144;
/** Far more than a run without batches writes. */
export const SMALL_QUOTA_BYTES = 600_000;
/** Just enough for the setup. */
export const PENDING_PROPOSALS_MAX = 16;

type MemberConfig = NonNullable<SeedOptions["config"]>;
type ReplicaLimits = NonNullable<MemberConfig["replicaLimits"]>;

/** Each of these limits makes a small store exercise a code path that otherwise needs a large store or a long run. */
const SMALL_LIMITS: readonly ReplicaLimits[] = [
  { stepUnits: 50 },
  { compactedRecords: 2, compactionBatchChunks: 3 },
  { syncedEvents: 4 },
  { announcedEventsMax: 1 },
  { watchStreamBytesMax: 256 },
  { commitRows: 8, commitBytes: 100 },
  { leaseCheckpointMs: 1500 },
];

/** Low enough to delay appends, but not to reject snapshots, because the cycle continues after the faults end. */
const VARYING_SPACE = { everyMs: 700, bytes: [38e6, 38e6, 100e6, 1e9] };

const SHORT_DIAL_TIMEOUTS = { dialTimeoutMs: 1000, dialKeepAliveTimeMs: 150, dialKeepAliveTimeoutMs: 300 };
const LONG_DIAL_TIMEOUTS = { dialTimeoutMs: 3000, dialKeepAliveTimeMs: 500, dialKeepAliveTimeoutMs: 700 };

/** Generates the plan for a seed. `size` overrides the randomly chosen number of members. */
export function generatePlan(seed: string, size: number | undefined): RunPlan {
  const random = new Prng(`${seed}/plan`);
  const randomSize = random.chance(0.08) ? 5 : 3;
  const isFaultFree = random.chance(0.1);
  const hasAuth = random.chance(0.5);
  const replaces = random.chance(0.15) && !isFaultFree;
  const isLarge = random.chance(0.05);
  const tokenTtlMs = hasAuth && random.chance(0.3) ? random.pick([1000, 2500]) : undefined;
  const shortage = !isFaultFree && !isLarge && random.chance(0.16) ? random.pick(SHORTAGES) : undefined;
  // Most runs are short, because a new seed finds more bugs than another round does. Only a long round outlasts a
  // member's request timeout.
  const isLong = !isFaultFree && random.chance(0.1);
  const hasOnlyRestarts = !isFaultFree && !isLong && !replaces && shortage === undefined && random.chance(0.1);
  const activities = SIDE_ACTIVITIES.filter((activity) => {
    if ((isFaultFree && FAULT_FREE_ACTIVITIES.includes(activity)) || (hasOnlyRestarts && activity === "expiry"))
      return true;
    if (activity === "batch" && (isLarge || shortage !== undefined)) return isLarge;
    return random.chance(ACTIVITY_CHANCES[activity] * (isLong ? 0.5 : 1));
  });
  // A lease can't expire within a brief round.
  const holdsLeases = activities.includes("lock") || activities.includes("campaign");
  let faultsMs = random.chance(holdsLeases ? 0.2 : 0.7) ? ROUND_MS.brief : ROUND_MS.short;
  if (hasOnlyRestarts) faultsMs = ROUND_MS.short;
  if (isLong) faultsMs = ROUND_MS.long * (replaces ? 2 : 1);
  const users: readonly RunUser[] = ["ann", "bob", random.pick(["root", "ann", "bob"] as const)];
  // Separate generators keep the rest of the plan independent of these choices.
  const clientRandom = new Prng(`${seed}/client`);
  const commonActivities = (["mixed calls", "keep-alive stream"] as const).filter((activity) =>
    new Prng(`${seed}/${activity}`).chance(0.2),
  );
  const retentionRandom = new Prng(`${seed}/retention`);
  const retentionMs =
    !isFaultFree && !hasAuth && retentionRandom.chance(0.1) ? retentionRandom.pick([2000, 4000]) : undefined;
  return {
    cluster: {
      size: size ?? randomSize,
      hasSecret: random.chance(0.15),
      freeSpace: !isFaultFree && new Prng(`${seed}/free space`).chance(0.3) ? VARYING_SPACE : undefined,
      config: {
        replicaLimits: {
          ...randomReplicaLimits(random, { isLarge, shortage }),
          ...randomThresholds(new Prng(`${seed}/thresholds`)),
        },
        electionTimeoutMs: isFaultFree || random.chance(0.4) ? 1000 : 500,
        corruptCheckMs: random.chance(0.1) ? 2000 : 0,
        // This check rejects membership changes in a leader's first 5 s, so in a short run no change would overlap a
        // fault.
        strictReconfigCheck: isLong || random.chance(0.1),
        ...(retentionMs !== undefined && { autoCompaction: { mode: "periodic", periodMs: retentionMs } }),
        ...(isLarge && { requestBytesMax: SMALL_REQUEST_BYTES_MAX }),
        ...(shortage === "quota" && { quotaBytes: SMALL_QUOTA_BYTES }),
      },
      api: {
        ...(random.chance(0.25) && { streamsMax: random.pick([1, 2, 4]) }),
        ...(random.chance(0.2) && { clientMemory: { sharedBytes: 1024 } }),
        limits: randomApiLimits(random, tokenTtlMs),
      },
    },
    isFaultFree,
    hasOnlyRestarts,
    // A token with a TTL carries the wall time of the member that issued it.
    hasClockJumps: tokenTtlMs === undefined && random.chance(hasOnlyRestarts ? 0.8 : 0.25),
    hasAuth,
    tokenTtlMs,
    compacts: random.chance(0.5),
    hasAdmin: random.chance(isFaultFree ? 0.6 : 0.12),
    hasFreshReads: random.chance(0.15),
    hasFailingLink: !isFaultFree && !hasOnlyRestarts && random.chance(0.12),
    hasReleasedLocks: !isFaultFree && clientRandom.chance(0.3),
    callsInFlightMax: clientRandom.chance(0.2) ? clientRandom.pick([2, 4]) : undefined,
    hasWideBatch: shortage === undefined && random.chance(0.025),
    // 40 keys exceed the first page that a contender reads.
    unrelatedKeyCount: random.pick([0, 0, 0, 1, 3, 40]),
    connectionFaultChance: random.pick([0, 0.03, 0.1, 0.3]),
    hasPeerFaults: random.chance(0.25),
    hasRequestBursts: isLong || shortage === "proposals" || random.chance(0.5),
    shortage,
    register: randomRegister(random, { hasAuth, replaces }),
    hasHang: !isFaultFree && !hasOnlyRestarts && random.chance(0.12),
    largeBatches: isLarge ? 2 : 0,
    replacements: replaces ? Math.min(size ?? randomSize, isLong ? 2 : 1) : 0,
    retentionMs,
    faultsMs,
    apps: users
      .map((user, at) => randomApp(random, { name: `app${at + 1}`, user }, activities))
      .map((app) => ({ ...app, activities: [...app.activities, ...commonActivities] })),
  };
}

function randomReplicaLimits(
  random: Prng,
  { isLarge, shortage }: { readonly isLarge: boolean; readonly shortage: Shortage | undefined },
): ReplicaLimits {
  const limits = SMALL_LIMITS.filter(() => random.chance(0.25));
  if (random.chance(0.5)) {
    // With a short log, a member that lags or joins gets a snapshot.
    const snapshotCount = random.pick([12, 12, 40]);
    limits.push({ snapshotCount, keepEntries: snapshotCount / 4, storeChunkBytes: isLarge ? 65_536 : 2048 });
  }
  if (shortage === "proposals") limits.push({ pendingProposalsMax: PENDING_PROPOSALS_MAX, pendingBytesMax: 6000 });
  return Object.assign({}, ...limits);
}

function randomRegister(
  random: Prng,
  { hasAuth, replaces }: { readonly hasAuth: boolean; readonly replaces: boolean },
): RegisterName | undefined {
  if (random.chance(0.55)) return undefined;
  if (hasAuth && random.chance(0.8)) return random.pick(AUTH_REGISTERS);
  const register = random.pick(BASIC_REGISTERS);
  // A cluster allows only one learner, and a member replacement needs that slot.
  return register === "learner" && replaces ? "lease" : register;
}

function randomApiLimits(random: Prng, tokenTtlMs: number | undefined): Partial<ApiOptions> {
  return {
    ...(random.chance(0.5) && { progressNotifyMs: 700 }),
    /**
     * A getter, so that each member start gets a new instance, with no token usage from other members or earlier
     * starts.
     */
    get tokenExpiry() {
      return tokenTtlMs === undefined ? undefined : new TokenExpiry({ ttlMs: tokenTtlMs });
    },
  };
}

function randomApp(
  random: Prng,
  identity: Pick<AppPlan, "name" | "user">,
  activities: readonly SideActivity[],
): AppPlan {
  return {
    ...identity,
    callers: random.chance(0.3) ? 2 : 1,
    activities: activities.filter(() => random.chance(PARTICIPATION_CHANCE)),
    requestTimeoutMs: random.pick([2000, 10_000]),
    cancelAfterMs: random.chance(0.25) ? random.pick([250, 1000]) : undefined,
    pageSizes: random.chance(0.5) ? PAGE_SIZES : randomSmallPages(random),
    dialing: random.chance(0.4) ? random.pick([SHORT_DIAL_TIMEOUTS, LONG_DIAL_TIMEOUTS]) : undefined,
  };
}

function randomSmallPages(random: Prng): PageSizes {
  const first = random.integer({ from: 1, to: 4 });
  return { first, pairsMax: random.pick([first, 5, 50]), keysMax: random.pick([8, 16]) };
}
