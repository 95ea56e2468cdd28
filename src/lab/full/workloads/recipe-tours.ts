// Exercises the client's recipes with random and default options. Each scenario is a fixed sequence of calls on the
// app's shared client, under a name that shares a prefix with earlier scenarios. It checks every response, and checks
// that a released lock leaves no key or lease behind.
import { type Client, RpcError } from "../../../client/index.ts";
import { PRIVATE_PREFIX } from "../users.ts";
import type { Actor } from "./actor.ts";

interface Tour extends Actor {
  readonly key: string;
  /** Undefined selects the method's default. */
  readonly ttlSeconds: number | undefined;
  /** Records an expected result, but only in runs without faults. */
  readonly expect: <T>(subject: string, actual: T, expected: T) => void;
  /** Registers a lock to be released after the scenario, even if the scenario fails. */
  readonly leave: (held: AsyncDisposable | undefined) => void;
}

const TOURS = [
  tourLock,
  tourLockedAction,
  tourCancelledWait,
  tourAbandonedLock,
  tourCampaign,
  tourElect,
  tourOnce,
  tourLease,
];
const TTL_SECONDS = [1, 2, 2.1, 3, 7];
/** The client's default TTLs and the cluster's minimum TTL, repeated here as an independent specification. */
const DEFAULT_SECONDS = { lock: 60, elect: 15, keep: 86_400 };
const TTL_SECONDS_MIN = 2;
/** The time from a deadline until its key is gone, and from a cancellation until its cleanup. */
const GRACE_MS = 700;
const MISTAKE = new Error("deliberate error thrown by the application's callback");

export async function tourRecipeOnce(actor: Actor): Promise<void> {
  const { stage, app, random } = actor;
  const { run, plan, counts } = stage;
  if (stage.phase !== "faults") return;
  const tour = random.pick(TOURS);
  const key = `${PRIVATE_PREFIX}tour/${app.name}${random.pick(["/", "/1/", "1"])}${Math.floor(run.nowMs * 1000)}`;
  const expect: Tour["expect"] = (subject, actual, expected) => {
    if (plan.isCalm) stage.predict(`${subject} of ${key}`, actual, expected);
  };
  const left = new AsyncDisposableStack();
  const ttlSeconds = drawOption(actor, TTL_SECONDS);
  const toured = tour({ ...actor, key, ttlSeconds, expect, leave: (held) => void left.use(held) });
  await stage.unlessFailed(
    toured.then(() => counts["recipes toured"]++),
    ...(plan.isCalm ? [] : (["not-found", "failed-precondition"] as const)),
  );
  await stage.unlessFailed(left.disposeAsync());
}

async function tourLock(tour: Tour): Promise<void> {
  const { client, random, key, ttlSeconds, expect } = tour;
  const lock = await (random.chance(0.5) ? client.lock(key, { ttlSeconds }) : client.tryLock(key, { ttlSeconds }));
  tour.leave(lock);
  expect("whether the free lock is taken", lock !== undefined, true);
  const lease = await expectContender(tour, key, DEFAULT_SECONDS.lock);
  const holder = await client.lockHolder(key);
  expect("the holder", [holder?.holder, holder?.revision], [tour.app.name, lock?.revision]);
  expect("a second tryLock", await client.tryLock(key, () => "ran"), undefined);
  expect("whether the held lock is lost", lock?.signal.aborted, false);
  await lock?.release();
  await expectEnded(tour, key, lease);
}

async function tourLockedAction(tour: Tour): Promise<void> {
  const { client, random, key, ttlSeconds } = tour;
  await runUnderLock(tour, DEFAULT_SECONDS.lock, (action) =>
    random.pick([
      () => client.lock(key, action, { ttlSeconds }),
      () => client.lock(key, { ttlSeconds }, action),
      () => client.tryLock(key, action, { ttlSeconds }),
    ])(),
  );
}

async function tourElect(tour: Tour): Promise<void> {
  const { client, key, ttlSeconds } = tour;
  await runUnderLock(tour, DEFAULT_SECONDS.elect, (duty) => client.elect(key, duty, { ttlSeconds }));
}

/** Checks that the call returns the callback's result or error, and releases the lock in both cases. */
async function runUnderLock(
  tour: Tour,
  defaultSeconds: number,
  call: (action: () => Promise<string>) => Promise<string | undefined>,
): Promise<void> {
  const { random, key, expect } = tour;
  const throws = random.chance(0.5);
  const leases: bigint[] = [];
  const result = await call(async () => {
    leases.push(await expectContender(tour, key, defaultSeconds));
    if (throws) throw MISTAKE;
    return "returned";
  }).catch(nameMistake);
  expect("the result and the number of runs", [result, leases.length], [throws ? "threw" : "returned", 1]);
  await expectEnded(tour, key, leases[0]);
}

/** A waiter that gives up leaves the queue, and the holder keeps its lock. */
async function tourCancelledWait(tour: Tour): Promise<void> {
  const { stage, client, random, key, ttlSeconds, expect } = tour;
  const lock = await client.lock(key, { ttlSeconds });
  tour.leave(lock);
  const signal = AbortSignal.timeout(random.integer({ from: 0, to: random.pick([10, 100]) }));
  const options = { ttlSeconds, signal };
  const wait = random.pick<() => Promise<unknown>>([
    () => client.lock(key, options, () => "ran"),
    () => client.elect(key, () => "ran", options),
    () => client.campaign(key, "", options).then((leadership) => leadership.resign()),
  ]);
  const ending = await wait().catch((error: unknown) => (error instanceof RpcError ? Promise.reject(error) : error));
  expect("the result of a cancelled wait", ending, signal.reason);
  await stage.run.sleep(GRACE_MS / 2);
  expect("the queue after a cancelled wait", await keysUnder(client, key), [lock.key]);
}

/** A lock whose client is closed lasts for its TTL at most. */
async function tourAbandonedLock(tour: Tour): Promise<void> {
  const { stage, app, key, expect } = tour;
  if (!stage.plan.isCalm) return;
  await using other = stage.connect(app.user);
  const lock = await other.lock(key, { ttlSeconds: TTL_SECONDS_MIN });
  other.close();
  await stage.run.sleep(1);
  expect("whether the lock of a closed client is lost", lock.signal.aborted, true);
  const closedAt = stage.run.nowMs;
  const waitedMs = await tour.client.lock(key, () => stage.run.nowMs - closedAt);
  expect(`whether a wait of ${waitedMs} ms fits the TTL`, Math.abs(waitedMs - TTL_SECONDS_MIN * 1000) < GRACE_MS, true);
}

async function tourCampaign(tour: Tour): Promise<void> {
  const { client, key, ttlSeconds, expect } = tour;
  const leadership = await client.campaign(key, "first", { ttlSeconds });
  tour.leave(leadership);
  const lease = await expectContender(tour, key, DEFAULT_SECONDS.lock);
  const leaders = client.observe(key);
  try {
    // Under faults, the leader may be gone, and an observer would wait for the next.
    const next = async () => (tour.stage.plan.isCalm ? (await leaders.next()).value?.text : undefined);
    expect("the first value observed", await next(), "first");
    await leadership.proclaim("second");
    expect("the second value observed", await next(), "second");
  } finally {
    await leaders.return();
  }
  const leader = await client.leader(key);
  expect(
    "the leader",
    [leader?.keyText, leader?.createRevision, leader?.lease],
    [leadership.key, leadership.revision, lease],
  );
  await leadership.resign();
  await expectEnded(tour, key, lease);
}

/** A job that throws runs again only with "rerun". Its key prevents another run for `keepSeconds`. */
async function tourOnce(tour: Tour): Promise<void> {
  const { stage, client, random, key, ttlSeconds, expect } = tour;
  const ifInterrupted = drawOption(tour, ["skip", "rerun", "rerun"] as const);
  const keepSeconds = drawOption(tour, [0.5, 1.5, 40, Number.POSITIVE_INFINITY]);
  const signal = random.chance(0.5) ? new AbortController().signal : undefined;
  const lockName = `${key}#once`;
  let lease: bigint | undefined;
  const run = (throws: boolean) => {
    const job = async (): Promise<string> => {
      if (ifInterrupted === "rerun") lease = await expectContender(tour, lockName, DEFAULT_SECONDS.elect);
      if (throws) throw MISTAKE;
      return "returned";
    };
    const call = client.once(key, job, { ifInterrupted, keepSeconds, ttlSeconds, signal });
    return call.then((result) => (result.ran ? result.value : "skipped"), nameMistake);
  };
  const throws = random.chance(0.4);
  expect("the first run", await run(throws), throws ? "threw" : "returned");
  expect("the second run", await run(false), throws && ifInterrupted === "rerun" ? "returned" : "skipped");
  await expectEnded(tour, lockName, lease);
  const keptSeconds = Math.ceil(keepSeconds ?? DEFAULT_SECONDS.keep);
  const mark = await client.getKey(key);
  const granted = mark?.lease ? (await client.leaseTime(mark.lease)).grantedTtlSeconds : Number.POSITIVE_INFINITY;
  expect("the TTL of the job's key", granted, keptSeconds);
  if (keptSeconds > 2 || !stage.plan.isCalm) return;
  await stage.run.sleep(keptSeconds * 1000 + GRACE_MS);
  expect("a run after the key expired", await run(false), "returned");
}

/** A lease outlives its TTL while it is renewed, and only then. */
async function tourLease(tour: Tour): Promise<void> {
  const { stage, client, random, key, expect } = tour;
  const asked = random.pick([0.5, 1.5, 2]);
  const id = random.chance(0.5) ? BigInt(random.uint32()) + 100n : undefined;
  const lease = await client.lease(asked, { id });
  try {
    expect("the id and the TTL of the lease", [lease.id, lease.ttlSeconds], [id ?? lease.id, TTL_SECONDS_MIN]);
    await client.transaction((tx) => tx.put(`${key}/leased`, "", { lease }));
    if (stage.plan.isCalm && random.chance(0.3)) await stage.run.sleep(TTL_SECONDS_MIN * 1000 + GRACE_MS);
    expect("the keys of the renewed lease", await keysUnder(client, key), [`${key}/leased`]);
  } finally {
    lease.close();
  }
  if (stage.plan.isCalm && random.chance(0.4)) await stage.run.sleep(TTL_SECONDS_MIN * 1000 + GRACE_MS);
  else await lease.revoke();
  await expectEnded(tour, key, lease.id);
}

/** Checks that the lock has exactly one contender, with the expected TTL. Returns the contender's lease ID. */
async function expectContender(
  { client, ttlSeconds, expect }: Tour,
  name: string,
  defaultSeconds: number,
): Promise<bigint> {
  const { kvs } = await client.get(`${name}/`, { prefix: true });
  const lease = kvs[0]?.lease ?? 0n;
  const { grantedTtlSeconds } = await client.leaseTime(lease);
  const due = Math.max(TTL_SECONDS_MIN, Math.ceil(ttlSeconds ?? defaultSeconds));
  expect("the number of contenders, and their TTL", [kvs.length, grantedTtlSeconds], [1, due]);
  return lease;
}

async function expectEnded({ client, expect }: Tour, name: string, lease: bigint | undefined): Promise<void> {
  expect("the keys that are left", await keysUnder(client, name), []);
  if (lease !== undefined)
    expect("the remaining TTL of the removed lease", (await client.leaseTime(lease)).ttlSeconds, -1);
}

async function keysUnder(client: Client, name: string): Promise<readonly string[]> {
  return (await client.get(`${name}/`, { prefix: true })).kvs.map(({ keyText }) => keyText);
}

/** One of the values, or undefined for the option's default. */
function drawOption<Value>({ random }: Actor, values: readonly Value[]): Value | undefined {
  return values[random.integer({ from: 0, to: values.length })];
}

function nameMistake(error: unknown): string {
  if (error !== MISTAKE) throw error;
  return "threw";
}
