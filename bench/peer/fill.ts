// A bulk load: 200 clients put keys as fast as the cluster accepts them.
import type { LeanClient } from "./lean-client.ts";
import { encodePut, keyOf, METHODS } from "./requests.ts";
import { answered } from "./throughput.ts";

/** Low enough that no put is rejected: etcd allows 5,000 unapplied entries. */
export const IN_FLIGHT = 200;

/** Puts the keys with numbers in [0, `keys`), and returns the puts per second. */
export async function fill(connections: readonly LeanClient[], keys: number): Promise<number> {
  const begin = performance.now();
  let next = 0;
  const runClient = (client: number): Promise<void> =>
    new Promise((resolve, reject) => {
      const connection = connections[client % connections.length];
      const step = (): void => {
        if (next >= keys || connection === undefined) return resolve();
        const number = next++;
        const done = (ok: boolean): void => (ok ? step() : reject(new Error(`put ${number} failed`)));
        connection.call(METHODS.put, encodePut(keyOf(number)), answered(done));
      };
      step();
    });
  await Promise.all(Array.from({ length: IN_FLIGHT }, (_, client) => runClient(client)));
  return keys / ((performance.now() - begin) / 1000);
}
