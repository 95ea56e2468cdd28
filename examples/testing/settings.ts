// A get followed by a watch without a start revision. Two servers cache keys, and miss a change between the two calls.
//
//   node settings.ts             finds the bug
//   node settings.ts corrected   passes
import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { type Client, type KeyValue, RpcError, type Watcher } from "keelson";
import { type Simulation, simulate } from "keelson/testing";

const PREFIX = "settings/";

type Copy = ReadonlyMap<string, string>;

export async function mistaken(client: Client): Promise<Copy> {
  const copy = await load(client);
  const watcher = client.watch(PREFIX, { prefix: true });
  await watcher.ready();
  void follow(watcher, copy);
  return copy;
}

/** `live` watches from the revision after its read. */
export function corrected(client: Client): Promise<Copy> {
  return client.live(PREFIX);
}

const nameOf = (kv: KeyValue): string => kv.keyText.slice(PREFIX.length);

async function load(client: Client): Promise<Map<string, string>> {
  const { kvs } = await client.get(PREFIX, { prefix: true });
  return new Map(kvs.map((kv) => [nameOf(kv), kv.text]));
}

async function follow(watcher: Watcher, copy: Map<string, string>): Promise<void> {
  for await (const { events } of watcher) {
    for (const { type, kv } of events) {
      if (type === "put") copy.set(nameOf(kv), kv.text);
      else copy.delete(nameOf(kv));
    }
  }
}

function ignoreOutage(error: unknown): undefined {
  if (!(error instanceof RpcError)) throw error;
}

export async function scenario(sim: Simulation, keepCopy: typeof corrected): Promise<void> {
  const copies = new Map<string, Copy>();
  for (const name of ["web1", "web2"]) {
    sim.app(
      name,
      async ({ client }) => {
        let copy: Copy | undefined;
        while (copy === undefined) copy = await keepCopy(client).catch(ignoreOutage);
        copies.set(name, copy);
      },
      { restart: true },
    );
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

  await sim.sleep(15_000); // a client may need 8 s to fail over from a hung member
  const stored = await load(admin);
  for (const copy of copies.values()) assert.ok(isDeepStrictEqual(new Map(copy), stored), "a copy has missed a change");
}

if (import.meta.main) {
  const program = process.argv[2] === "corrected" ? corrected : mistaken;
  await simulate({}, (sim) => scenario(sim, program));
}
