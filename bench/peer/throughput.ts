// Closed-loop load: a fixed number of clients, each with one call in flight, over a few connections to every member.

import { quantile } from "../../src/base/index.ts";
import type { Cluster } from "../../test/support/cluster/cluster.ts";
import { LeanClient } from "./lean-client.ts";
import { cpuSeconds } from "./usage.ts";

/** Latencies are in ms. CPU times are in µs per operation: of all members together, and of this load generator. */
export interface Measured {
  readonly operations: number;
  readonly failures: number;
  readonly perSecond: number;
  readonly p50: number;
  readonly p99: number;
  readonly latencies: readonly number[];
  readonly serverCpu: number;
  readonly clientCpu: number;
}

export interface Loop {
  readonly clients: number;
  readonly seconds: number;
  /** Begins a client's next call. `done` reports whether it succeeded. */
  readonly call: (
    connection: LeanClient,
    options: { client: number; call: number; done: (ok: boolean) => void },
  ) => void;
}

/**
 * Opens at most nine connections, distributed round-robin over the members. The first goes to the leader, so that a
 * single client's latency does not depend on which member won the election.
 */
export async function connectTo(cluster: Cluster, clients: number): Promise<readonly LeanClient[]> {
  const urls = cluster.clientUrls;
  const leader = await cluster.leader();
  const count = Math.min(clients, 9);
  return Promise.all(
    Array.from({ length: count }, (_, at) => LeanClient.connect(urls[(leader + at) % urls.length] ?? "")),
  );
}

export async function measureLoop(
  cluster: Cluster,
  connections: readonly LeanClient[],
  { clients, seconds, call }: Loop,
): Promise<Measured> {
  const pids = cluster.members.map(({ pid }) => pid);
  const latencies: number[] = [];
  let failures = 0;
  let calls = 0;
  const serverBefore = cpuSeconds(pids);
  const ownBefore = process.cpuUsage();
  const begin = performance.now();
  const end = begin + 1000 * seconds;
  const runClient = (client: number): Promise<void> =>
    new Promise((resolve) => {
      const connection = connections[client % connections.length];
      const next = (): void => {
        const startedAt = performance.now();
        if (startedAt >= end || connection === undefined || connection.isLost) return resolve();
        call(connection, {
          client,
          call: calls++,
          done: (ok) => {
            if (ok) latencies.push(performance.now() - startedAt);
            else failures++;
            next();
          },
        });
      };
      next();
    });
  await Promise.all(Array.from({ length: clients }, (_, client) => runClient(client)));
  const elapsed = (performance.now() - begin) / 1000;
  const own = process.cpuUsage(ownBefore);
  const operations = latencies.length;
  return {
    operations,
    failures,
    perSecond: operations / elapsed,
    ...percentiles(latencies),
    serverCpu: (1e6 * (cpuSeconds(pids) - serverBefore)) / operations,
    clientCpu: (own.user + own.system) / operations,
  };
}

export function percentiles(latencies: readonly number[]): Pick<Measured, "p50" | "p99" | "latencies"> {
  return { p50: quantile(latencies, 0.5) ?? Number.NaN, p99: quantile(latencies, 0.99) ?? Number.NaN, latencies };
}

/** Returns a listener for a unary call that ignores the response and reports only success or failure. */
export function answered(done: (ok: boolean) => void): { message: () => void; ended: (status: number) => void } {
  return { message: () => undefined, ended: (status) => done(status === 0) };
}
