// Exercises the client's recipes with random and default options. Each scenario is a fixed sequence of calls on the
// app's shared client, under a name that shares a prefix with earlier scenarios. It checks every response, and checks
// that a released lock leaves no key or lease behind.
import { type Client, RpcError } from "../../../client/index.ts";
import { PRIVATE_PREFIX } from "../users.ts";
import type { Actor } from "./actor.ts";

interface Scenario extends Actor {
  readonly key: string;
  /** Undefined selects the method's default. */
  readonly ttlSeconds: number | undefined;
  /** Records an expected result, but only in runs without faults. */
  readonly expect: <T>(subject: string, actual: T, expected: T) => void;
  /** Registers a lock to be released after the scenario, even if the scenario fails. */
  readonly releaseLater: (held: AsyncDisposable | undefined) => void;
}

const SCENARIOS = [
  testLock,
  testLockedAction,
  testCancelledWait,
  testAbandonedLock,
  testCampaign,
  testElect,
  testOnce,
  testLease,
];
const TTL_SECONDS = [1, 2, 2.1, 3, 7];
/** The client's default TTLs and the cluster's minimum TTL, repeated here as an independent specification. */
const DEFAULT_SECONDS = { lock: 60, elect: 15, keep: 86_400 };
const TTL_SECONDS_MIN = 2;
/** The time from a deadline until its key is gone, and from a cancellation until its cleanup. */
const GRACE_MS = 700;
const CALLBACK_ERROR = new Error("deliberate error thrown by the application's callback");

export async function testRecipeOnce(actor: Actor): Promise<void> {
  const { stage, app, random } = actor;
  const { run, plan, counts } = stage;
  if (stage.phase !== "faults") return;
  const runScenario = random.pick(SCENARIOS);
  const key = `${PRIVATE_PREFIX}tour/${app.name}${random.pick(["/", "/1/", "1"])}${Math.floor(run.nowMs * 1000)}`;
  const expect: Scenario["expect"] = (subject, actual, expected) => {
    if (plan.isFaultFree) stage.expectEqual(`${subject} of ${key}`, actual, expected);
  };
  const cleanup = new AsyncDisposableStack();
  const ttlSeconds = randomOption(actor, TTL_SECONDS);
  const finished = runScenario({ ...actor, key, ttlSeconds, expect, releaseLater: (held) => void cleanup.use(held) });
  await stage.tryCall(
    finished.then(() => counts["recipes toured"]++),
    ...(plan.isFaultFree ? [] : (["not-found", "failed-precondition"] as const)),
  );
  await stage.tryCall(cleanup.disposeAsync());
}

async function testLock(scenario: Scenario): Promise<void> {
  const { client, random, key, ttlSeconds, expect } = scenario;
  const lock = await (random.chance(0.5) ? client.lock(key, { ttlSeconds }) : client.tryLock(key, { ttlSeconds }));
  scenario.releaseLater(lock);
  expect("whether the free lock is taken", lock !== undefined, true);
  const lease = await expectContender(scenario, key, DEFAULT_SECONDS.lock);
  const holder = await client.lockHolder(key);
  expect("the holder", [holder?.holder, holder?.revision], [scenario.app.name, lock?.revision]);
  expect("a second tryLock", await client.tryLock(key, () => "ran"), undefined);
  expect("whether the held lock is lost", lock?.signal.aborted, false);
  await lock?.release();
  await expectCleanedUp(scenario, key, lease);
}

async function testLockedAction(scenario: Scenario): Promise<void> {
  const { client, random, key, ttlSeconds } = scenario;
  await runUnderLock(scenario, DEFAULT_SECONDS.lock, (action) =>
    random.pick([
      () => client.lock(key, action, { ttlSeconds }),
      () => client.lock(key, { ttlSeconds }, action),
      () => client.tryLock(key, action, { ttlSeconds }),
    ])(),
  );
}

async function testElect(scenario: Scenario): Promise<void> {
  const { client, key, ttlSeconds } = scenario;
  await runUnderLock(scenario, DEFAULT_SECONDS.elect, (task) => client.elect(key, task, { ttlSeconds }));
}

/** Checks that the call returns the callback's result or error, and releases the lock in both cases. */
async function runUnderLock(
  scenario: Scenario,
  defaultSeconds: number,
  call: (action: () => Promise<string>) => Promise<string | undefined>,
): Promise<void> {
  const { random, key, expect } = scenario;
  const throws = random.chance(0.5);
  const leases: bigint[] = [];
  const result = await call(async () => {
    leases.push(await expectContender(scenario, key, defaultSeconds));
    if (throws) throw CALLBACK_ERROR;
    return "returned";
  }).catch(catchCallbackError);
  expect("the result and the number of runs", [result, leases.length], [throws ? "threw" : "returned", 1]);
  await expectCleanedUp(scenario, key, leases[0]);
}

/** A waiter that gives up leaves the queue, and the holder keeps its lock. */
async function testCancelledWait(scenario: Scenario): Promise<void> {
  const { stage, client, random, key, ttlSeconds, expect } = scenario;
  const lock = await client.lock(key, { ttlSeconds });
  scenario.releaseLater(lock);
  const signal = AbortSignal.timeout(random.integer({ from: 0, to: random.pick([10, 100]) }));
  const options = { ttlSeconds, signal };
  const wait = random.pick<() => Promise<unknown>>([
    () => client.lock(key, options, () => "ran"),
    () => client.elect(key, () => "ran", options),
    () => client.campaign(key, "", options).then((leadership) => leadership.resign()),
  ]);
  const outcome = await wait().catch((error: unknown) => (error instanceof RpcError ? Promise.reject(error) : error));
  expect("the result of a cancelled wait", outcome, signal.reason);
  await stage.run.sleep(GRACE_MS / 2);
  expect("the queue after a cancelled wait", await keysUnder(client, key), [lock.key]);
}

/** A lock whose client is closed lasts for its TTL at most. */
async function testAbandonedLock(scenario: Scenario): Promise<void> {
  const { stage, app, key, expect } = scenario;
  if (!stage.plan.isFaultFree) return;
  await using other = stage.connect(app.user);
  const lock = await other.lock(key, { ttlSeconds: TTL_SECONDS_MIN });
  other.close();
  await stage.run.sleep(1);
  expect("whether the lock of a closed client is lost", lock.signal.aborted, true);
  const closedAt = stage.run.nowMs;
  const waitedMs = await scenario.client.lock(key, () => stage.run.nowMs - closedAt);
  expect(`whether a wait of ${waitedMs} ms fits the TTL`, Math.abs(waitedMs - TTL_SECONDS_MIN * 1000) < GRACE_MS, true);
}

async function testCampaign(scenario: Scenario): Promise<void> {
  const { client, key, ttlSeconds, expect } = scenario;
  const leadership = await client.campaign(key, "first", { ttlSeconds });
  scenario.releaseLater(leadership);
  const lease = await expectContender(scenario, key, DEFAULT_SECONDS.lock);
  const leaders = client.observe(key);
  try {
    // Under faults, the leader may be gone, and an observer would wait for the next.
    const next = async () => (scenario.stage.plan.isFaultFree ? (await leaders.next()).value?.text : undefined);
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
  await expectCleanedUp(scenario, key, lease);
}

/** A job that throws runs again only with "rerun". Its key prevents another run for `keepSeconds`. */
async function testOnce(scenario: Scenario): Promise<void> {
  const { stage, client, random, key, ttlSeconds, expect } = scenario;
  const ifInterrupted = randomOption(scenario, ["skip", "rerun", "rerun"] as const);
  const keepSeconds = randomOption(scenario, [0.5, 1.5, 40, Number.POSITIVE_INFINITY]);
  const signal = random.chance(0.5) ? new AbortController().signal : undefined;
  const lockName = `${key}#once`;
  let lease: bigint | undefined;
  const run = (throws: boolean) => {
    const job = async (): Promise<string> => {
      if (ifInterrupted === "rerun") lease = await expectContender(scenario, lockName, DEFAULT_SECONDS.elect);
      if (throws) throw CALLBACK_ERROR;
      return "returned";
    };
    const lockOptions = ifInterrupted === "rerun" && { ttlSeconds };
    const call = client.once(key, job, { ifInterrupted, keepSeconds, ...lockOptions, signal });
    return call.then((result) => (result.ran ? result.value : "skipped"), catchCallbackError);
  };
  const throws = random.chance(0.4);
  expect("the first run", await run(throws), throws ? "threw" : "returned");
  expect("the second run", await run(false), throws && ifInterrupted === "rerun" ? "returned" : "skipped");
  await expectCleanedUp(scenario, lockName, lease);
  const keptSeconds = Math.ceil(keepSeconds ?? DEFAULT_SECONDS.keep);
  const jobKey = await client.getKey(key);
  const granted = jobKey?.lease ? (await client.leaseTime(jobKey.lease)).grantedTtlSeconds : Number.POSITIVE_INFINITY;
  expect("the TTL of the job's key", granted, keptSeconds);
  if (keptSeconds > 2 || !stage.plan.isFaultFree) return;
  await stage.run.sleep(keptSeconds * 1000 + GRACE_MS);
  expect("a run after the key expired", await run(false), "returned");
}

/** A lease outlives its TTL while it is renewed, and only then. */
async function testLease(scenario: Scenario): Promise<void> {
  const { stage, client, random, key, expect } = scenario;
  const requestedSeconds = random.pick([0.5, 1.5, 2]);
  const id = random.chance(0.5) ? BigInt(random.uint32()) + 100n : undefined;
  const lease = await client.lease(requestedSeconds, { id });
  try {
    expect("the id and the TTL of the lease", [lease.id, lease.ttlSeconds], [id ?? lease.id, TTL_SECONDS_MIN]);
    await client.transaction((tx) => tx.put(`${key}/leased`, "", { lease }));
    if (stage.plan.isFaultFree && random.chance(0.3)) await stage.run.sleep(TTL_SECONDS_MIN * 1000 + GRACE_MS);
    expect("the keys of the renewed lease", await keysUnder(client, key), [`${key}/leased`]);
  } finally {
    lease.close();
  }
  if (stage.plan.isFaultFree && random.chance(0.4)) await stage.run.sleep(TTL_SECONDS_MIN * 1000 + GRACE_MS);
  else await lease.revoke();
  await expectCleanedUp(scenario, key, lease.id);
}

/** Checks that the lock has exactly one contender, with the expected TTL. Returns the contender's lease ID. */
async function expectContender(
  { client, ttlSeconds, expect }: Scenario,
  name: string,
  defaultSeconds: number,
): Promise<bigint> {
  const { kvs } = await client.get(`${name}/`, { prefix: true });
  const lease = kvs[0]?.lease ?? 0n;
  const { grantedTtlSeconds } = await client.leaseTime(lease);
  const expectedSeconds = Math.max(TTL_SECONDS_MIN, Math.ceil(ttlSeconds ?? defaultSeconds));
  expect("the number of contenders, and their TTL", [kvs.length, grantedTtlSeconds], [1, expectedSeconds]);
  return lease;
}

async function expectCleanedUp({ client, expect }: Scenario, name: string, lease: bigint | undefined): Promise<void> {
  expect("the keys that are left", await keysUnder(client, name), []);
  if (lease !== undefined)
    expect("the remaining TTL of the removed lease", (await client.leaseTime(lease)).ttlSeconds, -1);
}

async function keysUnder(client: Client, name: string): Promise<readonly string[]> {
  return (await client.get(`${name}/`, { prefix: true })).kvs.map(({ keyText }) => keyText);
}

/** One of the values, or undefined for the option's default. */
function randomOption<Value>({ random }: Actor, values: readonly Value[]): Value | undefined {
  return values[random.integer({ from: 0, to: values.length })];
}

function catchCallbackError(error: unknown): string {
  if (error !== CALLBACK_ERROR) throw error;
  return "threw";
}
