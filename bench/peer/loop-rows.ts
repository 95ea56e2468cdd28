// The closed-loop workloads: puts, gets, transactions, lease renewals and ranges.
import assert from "node:assert/strict";
import type { Cluster } from "../../test/support/cluster/cluster.ts";
import { fill, IN_FLIGHT } from "./fill.ts";
import type { LeanClient } from "./lean-client.ts";
import {
  decodeLeaseId,
  encodeGet,
  encodeKeepAlive,
  encodeLeaseGrant,
  encodePut,
  encodeRange,
  encodeTxn,
  keyOf,
  METHODS,
} from "./requests.ts";
import { answered, connectTo, type Loop, type Measured, measureLoop } from "./throughput.ts";

/** The number of distinct keys in the rows that read and write single keys. */
const KEYS = 10_000;
const PUTS_PER_TXN = 10;

export interface LoopRow {
  readonly name: string;
  readonly clients: number;
  /** Creates the data that the workload needs, and returns the function that makes one call. */
  readonly prepare: (cluster: Cluster, connections: readonly LeanClient[]) => Promise<Loop["call"]>;
}

/** Sends the encoded `requests` in rotation. */
export function unary(method: Uint8Array, requests: readonly Uint8Array[]): LoopRow["prepare"] {
  return async () =>
    (connection, { call, done }) => {
      connection.call(method, requests[call % requests.length] ?? new Uint8Array(0), answered(done));
    };
}

const numbers = Array.from({ length: KEYS }, (_, number) => number);
const puts = numbers.map((number) => encodePut(keyOf(number)));
const linearizable = numbers.map((number) => encodeGet(keyOf(number), { serializable: false }));
const serializable = numbers.map((number) => encodeGet(keyOf(number), { serializable: true }));
const txns = numbers.map((number) => encodeTxn((number * PUTS_PER_TXN) % KEYS, PUTS_PER_TXN));

/** The rows that read need `fillKeys` first. */
export const LOOP_ROWS: readonly LoopRow[] = [
  { name: "put, 1 client", clients: 1, prepare: unary(METHODS.put, puts) },
  { name: "put, 10 clients", clients: 10, prepare: unary(METHODS.put, puts) },
  { name: "put, 100 clients", clients: 100, prepare: unary(METHODS.put, puts) },
  { name: "put, 1000 clients", clients: 1000, prepare: unary(METHODS.put, puts) },
  { name: "linearizable get, 1 client", clients: 1, prepare: unary(METHODS.range, linearizable) },
  { name: "linearizable get, 100 clients", clients: 100, prepare: unary(METHODS.range, linearizable) },
  { name: "linearizable get, 1000 clients", clients: 1000, prepare: unary(METHODS.range, linearizable) },
  { name: "serializable get, 1 client", clients: 1, prepare: unary(METHODS.range, serializable) },
  { name: "serializable get, 100 clients", clients: 100, prepare: unary(METHODS.range, serializable) },
  { name: "txn of 10 puts, 100 clients", clients: 100, prepare: unary(METHODS.txn, txns) },
  { name: "lease keep-alive, 100 clients", clients: 100, prepare: keepAlives },
  { name: "range of 10,000 keys, 1 client", clients: 1, prepare: unary(METHODS.range, [encodeRange(KEYS)]) },
];

/** The size of a typical Kubernetes object. The row needs its own cluster, because it fills the store quickly. */
export const LARGER_PUT_ROW: LoopRow = {
  name: "put of 2 KB, 100 clients",
  clients: 100,
  prepare: unary(
    METHODS.put,
    numbers.map((number) => encodePut(keyOf(number), new Uint8Array(2000).fill(0x61))),
  ),
};

/** The row with this name. */
export function loopRow(name: string): LoopRow {
  return LOOP_ROWS.find((row) => row.name === name) ?? assert.fail(`no row is named ${name}`);
}

/** Puts every key that a row reads. */
export async function fillKeys(cluster: Cluster): Promise<void> {
  const connections = await connectTo(cluster, IN_FLIGHT);
  await fill(connections, KEYS);
  for (const connection of connections) connection.close();
}

/** Opens the connections that the clients share, then prepares and measures a workload. */
export async function measureRow(cluster: Cluster, row: LoopRow, seconds: number): Promise<Measured> {
  const connections = await connectTo(cluster, row.clients);
  const call = await row.prepare(cluster, connections);
  const measured = await measureLoop(cluster, connections, { clients: row.clients, seconds, call });
  for (const connection of connections) connection.close();
  return measured;
}

/** Every client has a lease and a stream of its own. */
async function keepAlives(_: Cluster, connections: readonly LeanClient[]): Promise<Loop["call"]> {
  interface Renewing {
    readonly renew: () => void;
    done: (ok: boolean) => void;
  }
  const clients = await Promise.all(
    Array.from({ length: 100 }, async (_each, at): Promise<Renewing> => {
      const connection = connections[at % connections.length];
      if (connection === undefined) throw new Error("no connection");
      const lease = await grant(connection);
      const request = encodeKeepAlive(lease);
      const client: Renewing = { renew: () => send(request), done: () => undefined };
      const send = connection.stream(METHODS.leaseKeepAlive, {
        message: () => client.done(true),
        ended: () => client.done(false),
      });
      return client;
    }),
  );
  return (_connection, { client, done }) => {
    const renewing = clients[client];
    if (renewing === undefined) return done(false);
    renewing.done = done;
    renewing.renew();
  };
}

function grant(connection: LeanClient): Promise<bigint> {
  return new Promise((resolve, reject) => {
    let lease = 0n;
    connection.call(METHODS.leaseGrant, encodeLeaseGrant(3600), {
      message: (bytes) => {
        lease = decodeLeaseId(bytes);
      },
      ended: (status) => (status === 0 ? resolve(lease) : reject(new Error(`lease grant: status ${status}`))),
    });
  });
}
