// The plan of a run, drawn from its seed: the cluster, its limits, and the apps. Each feature is on in a part of the seeds (swarm testing).
import { Prng } from "../../base/index.ts";
import type { SeedOptions } from "../../testing/engine/index.ts";
import type { RunUser } from "./users.ts";

/** What an app may do beside its key-value calls. */
const SIDE_ACTIVITIES = ["watch", "lease", "lock", "campaign", "observe"] as const;
export type SideActivity = (typeof SIDE_ACTIVITIES)[number];

/** One process with one client, which all its activities share. */
export interface AppPlan {
  readonly name: string;
  readonly user: RunUser;
  /** Loops of key-value calls. */
  readonly callers: number;
  readonly activities: readonly SideActivity[];
  readonly requestTimeoutMs: number;
  /** Key-value calls are cancelled after this time. Undefined: never. */
  readonly cancelAfterMs: number | undefined;
}

export interface RunPlan {
  readonly cluster: Required<Pick<SeedOptions, "size" | "config" | "api">>;
  readonly hasAuth: boolean;
  readonly compacts: boolean;
  /** The number of members that the operator replaces. */
  readonly replacements: number;
  readonly faultsMs: number;
  readonly apps: readonly AppPlan[];
}

/** `size` overrides the number of members that the seed draws. */
export function drawPlan(seed: string, size: number | undefined): RunPlan {
  const random = new Prng(`${seed}/plan`);
  const drawnSize = random.pick([3, 3, 3, 5]);
  // With a short log, a member that lags or joins gets a snapshot.
  const shortLog = { snapshotCount: 40, keepEntries: 10, storeChunkBytes: 512, syncedEvents: 4 };
  const users: readonly RunUser[] = ["ann", "bob", random.pick(["root", "ann", "bob"] as const)];
  return {
    cluster: {
      size: size ?? drawnSize,
      config: random.chance(0.5) ? { replicaLimits: shortLog } : {},
      api: {
        ...(random.chance(0.4) && { streamsMax: random.pick([1, 2, 4]) }),
        ...(random.chance(0.5) && { limits: { progressNotifyMs: 700 } }),
      },
    },
    hasAuth: random.chance(0.6),
    compacts: random.chance(0.5),
    replacements: Math.min(size ?? drawnSize, random.pick([0, 0, 1, 2])),
    faultsMs: random.pick([15_000, 15_000, 30_000]),
    apps: users.map((user, at) => drawApp(random, { name: `app${at + 1}`, user })),
  };
}

function drawApp(random: Prng, identity: Pick<AppPlan, "name" | "user">): AppPlan {
  return {
    ...identity,
    callers: random.integer({ from: 1, to: 2 }),
    activities: SIDE_ACTIVITIES.filter(() => random.chance(0.55)),
    requestTimeoutMs: random.pick([2000, 10_000]),
    cancelAfterMs: random.chance(0.25) ? random.pick([250, 1000]) : undefined,
  };
}
