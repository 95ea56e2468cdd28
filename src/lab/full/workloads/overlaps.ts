// Concurrent use of one object: several operations on one client, and several reads and writes in one transaction.
//
// All apps share a counter, and accounts whose balances add up to zero.
import type { Transaction } from "../../../client/index.ts";
import { ACCOUNT_PREFIX, COUNTER_KEY } from "../users.ts";
import { type Actor, runConcurrently, stagger } from "./actor.ts";

const ACCOUNTS = ["a", "b", "c"].map((name) => ACCOUNT_PREFIX + name);
/** The operations of a burst use the same keys, so that they conflict. */
const BURSTS = [
  [transfer, transfer, audit, audit, auditLiveMap],
  [increment, increment, incrementByUpdate, incrementByCommand],
];

export async function overlapOnce(actor: Actor): Promise<void> {
  const { stage, random } = actor;
  if (stage.phase !== "faults") return;
  const operations = random.pick(BURSTS);
  await runConcurrently(actor, { from: 2, to: 4 }, async () => {
    await stagger(actor);
    await stage.tryCall(
      random
        .pick(operations)(actor)
        .then(() => stage.counts["overlapping programs finished"]++),
    );
  });
}

function transfer(actor: Actor): Promise<void> {
  const [from = "", to = ""] = actor.random.shuffle(ACCOUNTS);
  const amount = actor.random.integer({ from: 1, to: 1000 });
  return actor.client.transaction(async (tx) => {
    const halves = [add(actor, tx, from, -amount), add(actor, tx, to, amount)];
    await Promise.allSettled(halves); // if one fails, the other must not write to a finished transaction
    await Promise.all(halves);
  });
}

/** Reads all balances in a transaction. Sometimes the callback returns its reads without awaiting them. */
async function audit(actor: Actor): Promise<void> {
  const balances = await actor.client.transaction(async (tx): Promise<readonly (number | Promise<number>)[]> => {
    if (actor.random.chance(0.8)) return Promise.all(ACCOUNTS.map((key) => readNumber(actor, tx, key)));
    const reads = ACCOUNTS.map(async (key) => Number((await tx.getText(key)) ?? 0));
    void Promise.allSettled(reads); // they may fail before the caller has them
    return reads;
  });
  noteBalances(actor, await Promise.all(balances));
}

async function auditLiveMap(actor: Actor): Promise<void> {
  await using accounts = await actor.client.live(ACCOUNT_PREFIX, { parse: Number });
  const note = (): void => noteBalances(actor, [...accounts.values()]);
  note();
  accounts.onChange(note);
  await actor.stage.run.sleep(actor.random.integer({ from: 1, to: 100 }));
}

function increment(actor: Actor): Promise<void> {
  return actor.client.transaction((tx) => add(actor, tx, COUNTER_KEY, 1));
}

async function incrementByUpdate({ client }: Actor): Promise<void> {
  await client.update(COUNTER_KEY, (kv) => String(Number(kv?.text ?? 0) + 1));
}

async function incrementByCommand({ client }: Actor): Promise<void> {
  await client.increment(COUNTER_KEY);
}

/**
 * Reads the key up to three times concurrently, and writes one of the results plus `amount`. Also checks that reads
 * started just before and just after the write return the right values.
 */
async function add(actor: Actor, tx: Transaction, key: string, amount: number): Promise<void> {
  const values = await runConcurrently(actor, { from: 1, to: 3 }, () => readNumber(actor, tx, key));
  const written = String(actor.random.pick(values) + amount);
  tx.put(key, "overwritten");
  const before = tx.getText(key);
  tx.put(key, written);
  actor.stage.expectEqual("the reads around a write", await Promise.all([before, tx.getText(key)]), [
    "overwritten",
    written,
  ]);
}

async function readNumber(actor: Actor, tx: Transaction, key: string): Promise<number> {
  await stagger(actor);
  return Number((await tx.getText(key)) ?? 0);
}

function noteBalances({ stage, name }: Actor, balances: readonly number[]): void {
  stage.evidence.audits.push({ reader: name, balances, at: stage.run.nowMs });
}
