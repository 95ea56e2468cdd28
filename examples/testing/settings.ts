// A get, then a watch from now. Two servers keep a copy of some keys, and miss a change that falls between the two calls.
//
//   node settings.ts             finds the mistake
//   node settings.ts corrected   passes
import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { type Client, RpcError, type Watcher } from "keelson";
import { type Simulation, simulate } from "keelson/testing";

const PREFIX = "settings/";

type Copy = Map<string, string>;

export async function mistaken(client: Client, copy: Copy): Promise<void> {
  await load(client, copy);
  await follow(client.watch(PREFIX, { prefix: true }), copy);
}

export async function corrected(client: Client, copy: Copy): Promise<void> {
  const revision = await load(client, copy);
  await follow(client.watch(PREFIX, { prefix: true, startRevision: revision + 1 }), copy);
}

/** Replaces the copy, and returns the revision that it now shows. */
async function load(client: Client, copy: Copy): Promise<number> {
  const { kvs, header } = await client.get(PREFIX, { prefix: true });
  copy.clear();
  for (const kv of kvs) copy.set(kv.keyText, kv.text);
  return header.revision;
}

async function follow(watcher: Watcher, copy: Copy): Promise<void> {
  for await (const { events } of watcher) {
    for (const { type, kv } of events) {
      if (type === "put") copy.set(kv.keyText, kv.text);
      else copy.delete(kv.keyText);
    }
  }
}

function ignoreOutage(error: unknown): void {
  if (!(error instanceof RpcError)) throw error;
}

export async function scenario(sim: Simulation, keepCopy: typeof corrected): Promise<void> {
  const copies = new Map<string, Copy>();
  for (const name of ["web1", "web2"]) {
    sim.app(name, async ({ client }) => {
      const copy: Copy = new Map();
      copies.set(name, copy);
      for (;;) await keepCopy(client, copy).catch(ignoreOutage);
    });
  }

  // The test itself changes settings for as long as the faults last.
  const admin = sim.client();
  const end = Date.now() + 30_000;
  const chaos = sim.chaos(30_000);
  for (let number = 1; Date.now() < end; number++) {
    await admin.put(`${PREFIX}${number}`, "on").catch(ignoreOutage);
    await sim.sleep(Math.random() * 500);
  }
  await chaos;

  await sim.sleep(15_000); // a client may need 8 s to leave a member that hung
  const stored: Copy = new Map();
  await load(admin, stored);
  for (const copy of copies.values()) assert.ok(isDeepStrictEqual(copy, stored), "a copy has missed a change");
}

if (import.meta.main) {
  const program = process.argv[2] === "corrected" ? corrected : mistaken;
  await simulate({ seeds: 100 }, (sim) => scenario(sim, program));
}
