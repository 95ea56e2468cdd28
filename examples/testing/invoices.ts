// A lock without a fencing token: a paused or partitioned worker issues an invoice after its lock has expired.
//
//   node invoices.ts             finds the bug
//   node invoices.ts corrected   passes
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { type Client, RpcError } from "keelson";
import { type Remote, type Simulation, simulate } from "keelson/testing";

export async function mistaken(client: Client, books: Remote<Books>): Promise<void> {
  await using _lock = await client.lock("invoices", { ttlSeconds: 5 });
  const last = await books.last();
  await sleep(1000); // renders the invoice
  await books.issue(last + 1);
}

export async function corrected(client: Client, books: Remote<Books>): Promise<void> {
  await using lock = await client.lock("invoices", { ttlSeconds: 5 });
  const last = await books.last(lock.revision);
  await sleep(1000); // renders the invoice
  await books.issue(last + 1, lock.revision);
}

/** A fake of the external database. It ignores a write whose fencing token is below the highest one seen. */
export class Books {
  readonly numbers: number[] = [];
  #highestToken = 0;

  last(token = 0): number {
    this.#highestToken = Math.max(this.#highestToken, token);
    return this.numbers.at(-1) ?? 0;
  }

  issue(number: number, token?: number): void {
    if (token === undefined || token >= this.#highestToken) this.numbers.push(number);
  }

  duplicates(): number[] {
    return this.numbers.filter((number, position) => this.numbers.indexOf(number) !== position);
  }
}

/** Repeats a step forever, and retries during cluster outages. */
export async function repeat(step: () => Promise<void>): Promise<never> {
  for (;;) {
    try {
      await step();
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      await sleep(100);
    }
  }
}

export async function scenario(sim: Simulation, issueInvoice: typeof corrected): Promise<void> {
  const fake = new Books();
  const books = sim.service("books", fake, { unreliable: true });
  for (const name of ["w1", "w2", "w3"])
    sim.app(name, ({ client }) => repeat(() => issueInvoice(client, books)), { restart: true });
  await sim.chaos(30_000);

  // Wait for work to resume after the faults. If it doesn't, the seed fails at its time limit.
  const issued = fake.numbers.length;
  while (fake.numbers.length === issued) await sim.sleep(100);
  const [twice] = fake.duplicates();
  assert.ok(twice === undefined, `invoice ${twice} was issued twice`);
}

if (import.meta.main) {
  const program = process.argv[2] === "corrected" ? corrected : mistaken;
  await simulate({ limitMs: 90_000 }, (sim) => scenario(sim, program));
}
