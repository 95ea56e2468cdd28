// The rows for watch throughput and latency: many watchers of one key, and one watcher under a steady rate of puts.
import { setTimeout as delay } from "node:timers/promises";
import type { Cluster } from "../../test/support/cluster/cluster.ts";
import type { LeanClient } from "./lean-client.ts";
import { encodePut, encodeWatch, eventsIn, keyOf, METHODS } from "./requests.ts";
import { answered, connectTo, percentiles } from "./throughput.ts";
import { cpuSeconds } from "./usage.ts";

const STREAMS = 100;

export interface WatchMeasured {
  readonly events: number;
  readonly perSecond: number;
  /** The time from sending a put until the last watcher receives its event, in ms. */
  readonly p50: number;
  readonly p99: number;
  readonly latencies: readonly number[];
  readonly serverCpu: number;
}

/** Measures `watchers` watchers of one key on at most 100 streams. Each put waits until all have seen the last. */
export async function measureFanOut(
  cluster: Cluster,
  { watchers, seconds }: { readonly watchers: number; readonly seconds: number },
): Promise<WatchMeasured> {
  const connections = await connectTo(cluster, STREAMS);
  const key = keyOf(900_000_000);
  let seen = 0;
  let awaited = 0;
  let wake: () => void = () => undefined;
  const created = await openWatchers(connections, {
    requestOf: () => encodeWatch(key),
    watchers,
    onEvents: (events) => {
      seen += events;
      if (seen >= awaited) wake();
    },
  });
  const until = async (count: number): Promise<void> => {
    awaited = count;
    if (seen < count)
      await new Promise<void>((resolve) => {
        wake = resolve;
      });
  };
  const pids = cluster.members.map(({ pid }) => pid);
  const before = cpuSeconds(pids);
  const begin = performance.now();
  const latencies: number[] = [];
  for (let puts = 1; performance.now() - begin < 1000 * seconds; puts++) {
    const calledAt = performance.now();
    await put(connections, puts, key);
    await until(puts * created);
    latencies.push(performance.now() - calledAt);
  }
  const elapsed = (performance.now() - begin) / 1000;
  for (const connection of connections) connection.close();
  return {
    events: seen,
    perSecond: seen / elapsed,
    ...percentiles(latencies),
    serverCpu: (1e6 * (cpuSeconds(pids) - before)) / seen,
  };
}

/** Measures the event latency of one watcher at `rate` puts per second. */
export async function measureWatchLatency(
  cluster: Cluster,
  { rate, seconds }: { readonly rate: number; readonly seconds: number },
): Promise<WatchMeasured> {
  const connections = await connectTo(cluster, 3);
  const key = keyOf(900_000_001);
  const calledAt: number[] = [];
  const latencies: number[] = [];
  await openWatchers(connections, {
    requestOf: () => encodeWatch(key),
    watchers: 1,
    onEvents: (events) => {
      for (let event = 0; event < events; event++)
        latencies.push(performance.now() - (calledAt[latencies.length] ?? 0));
    },
  });
  const pids = cluster.members.map(({ pid }) => pid);
  const before = cpuSeconds(pids);
  const begin = performance.now();
  // Send all puts on one connection, so that the events arrive in call order.
  const [connection] = connections;
  for (let sent = 0; sent < rate * seconds;) {
    const due = Math.floor(((performance.now() - begin) / 1000) * rate);
    for (; sent < due; sent++) {
      calledAt.push(performance.now());
      connection?.call(
        METHODS.put,
        encodePut(key),
        answered(() => undefined),
      );
    }
    await delay(1);
  }
  for (let wait = 0; latencies.length < calledAt.length && wait < 100; wait++) await delay(50);
  for (const one of connections) one.close();
  if (latencies.length < calledAt.length)
    throw new Error(`${calledAt.length - latencies.length} events did not arrive`);
  const events = latencies.length;
  return {
    events,
    perSecond: rate,
    ...percentiles(latencies),
    serverCpu: (1e6 * (cpuSeconds(pids) - before)) / events,
  };
}

/** Watches the prefixes `watched/N/`, on all members in turn, until the result is disposed of. */
export async function watchPrefixes(cluster: Cluster, watchers: number): Promise<Disposable> {
  const connections = await connectTo(cluster, STREAMS);
  const requestOf = (at: number) => encodeWatch(Buffer.from(`watched/${at}/`), Buffer.from(`watched/${at}0`));
  await openWatchers(connections, { requestOf, watchers, onEvents: () => undefined });
  return {
    [Symbol.dispose]() {
      for (const connection of connections) connection.close();
    },
  };
}

/** Resolves with the number of watchers when all are created. */
async function openWatchers(
  connections: readonly LeanClient[],
  {
    requestOf,
    watchers,
    onEvents,
  }: {
    readonly requestOf: (watcher: number) => Uint8Array;
    readonly watchers: number;
    readonly onEvents: (events: number) => void;
  },
): Promise<number> {
  let created = 0;
  let wake: () => void = () => undefined;
  const streams = Math.min(STREAMS, watchers);
  for (let at = 0; at < streams; at++) {
    const connection = connections[at % connections.length];
    const send = connection?.stream(METHODS.watch, {
      message: (bytes) => {
        const events = eventsIn(bytes);
        if (events > 0) return onEvents(events);
        created++;
        wake();
      },
      ended: (status) => {
        if (status > 0) throw new Error(`a watch stream ended with status ${status}`);
      },
    });
    for (let watcher = at; watcher < watchers; watcher += streams) send?.(requestOf(watcher));
  }
  while (created < watchers)
    await new Promise<void>((resolve) => {
      wake = resolve;
    });
  return created;
}

function put(connections: readonly LeanClient[], number: number, key: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    const connection = connections[number % connections.length];
    connection?.call(
      METHODS.put,
      encodePut(key),
      answered((ok) => (ok ? resolve() : reject(new Error("a put failed")))),
    );
  });
}
