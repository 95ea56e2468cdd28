// Increments, updates and transactions that one client starts on one key without awaiting them.
//
// Each call adds a different power of two to a new counter, so the value that a call sees shows exactly which calls
// took effect before it. The end of the run waits for this activity, which checks that every call finishes.
//
// Updates and increments must take effect in the order in which they were called, except that two increments may be
// reordered.
import { SHARED_PREFIX } from "../users.ts";
import { type Actor, stagger } from "./actor.ts";

const KINDS = ["increment", "increment", "increment", "update", "read-only update", "transaction"] as const;
const CALLS_MAX = 7;
/** The increments of another client leave the bits of the calls unchanged. */
const OTHER_CLIENT_DELTA = 2 ** CALLS_MAX;
const OTHER_CLIENT_INCREMENTS = 12;

interface Call {
  readonly kind: (typeof KINDS)[number];
  readonly key: string;
  readonly bit: number;
}

interface SettledCall extends Call {
  /** The counter's value just before the call took effect, or undefined if the call failed. */
  readonly seen: number | undefined;
}

export async function mixCallsOnce(actor: Actor): Promise<void> {
  const { stage, app, random } = actor;
  if (stage.phase !== "faults") return;
  const key = `${SHARED_PREFIX}mixed/${app.name}/${stage.run.nowMs}`;
  const contention = random.chance(0.2) ? stage.tryCall(contend(actor, key)) : undefined;
  const calls: Promise<SettledCall>[] = [];
  const count = random.integer({ from: 2, to: CALLS_MAX });
  for (let at = 0; at < count; at++) {
    calls.push(runOrCancel(actor, { kind: random.pick(KINDS), key, bit: 2 ** at }));
    if (random.chance(0.3)) await stagger(actor);
  }
  const queued = (await Promise.all(calls)).filter(({ kind }) => kind !== "transaction");
  for (const [at, later] of queued.entries())
    for (const earlier of queued.slice(0, at)) checkOrder(actor, { earlier, later });
  await contention;
}

async function contend({ stage, app }: Actor, key: string): Promise<void> {
  await using otherClient = stage.connect(app.user);
  for (let count = 0; count < OTHER_CLIENT_INCREMENTS; count++)
    await otherClient.increment(key, { by: OTHER_CLIENT_DELTA });
}

/** Makes the call, and sometimes cancels it. */
async function runOrCancel(actor: Actor, call: Call): Promise<SettledCall> {
  const { stage, random } = actor;
  if (random.chance(0.9)) return { ...call, seen: await stage.tryCall(perform(actor, call, undefined)) };
  const cancel = new AbortController();
  void stagger(actor).then(() => cancel.abort());
  return { ...call, seen: await stage.tryCall(perform(actor, call, cancel.signal), "cancelled") };
}

async function perform(actor: Actor, { kind, key, bit }: Call, signal: AbortSignal | undefined): Promise<number> {
  const { client } = actor;
  if (kind === "increment") return (await client.increment(key, { by: bit, signal })) - bit;
  if (kind === "read-only update") return Number((await client.update(key, () => undefined, { signal }))?.text ?? 0);
  let seen = 0;
  const add = async (text: string | undefined): Promise<string> => {
    seen = Number(text ?? 0);
    await stagger(actor);
    return String(seen + bit);
  };
  if (kind === "update") await client.update(key, (kv) => add(kv?.text), { signal });
  else await client.transaction(async (tx) => tx.put(key, await add(await tx.getText(key))), { signal });
  return seen;
}

/**
 * Checks that two calls took effect in call order. No order is guaranteed between two increments, or for a failed call,
 * which may be applied late.
 */
function checkOrder({ stage }: Actor, { earlier, later }: Record<"earlier" | "later", SettledCall>): void {
  if (earlier.seen === undefined || (earlier.kind === "increment" && later.kind === "increment")) return;
  const sawLater = (earlier.seen & later.bit) !== 0;
  stage.expectEqual(`whether the ${earlier.kind} of ${earlier.key} saw a later ${later.kind}`, sawLater, false);
  if (later.seen === undefined || earlier.kind === "read-only update") return;
  const sawEarlier = (later.seen & earlier.bit) !== 0;
  stage.expectEqual(`whether the ${later.kind} of ${later.key} saw an earlier ${earlier.kind}`, sawEarlier, true);
}
