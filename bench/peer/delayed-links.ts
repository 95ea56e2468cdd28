// Adds network latency between members by using the cluster's proxies, which requires neither root nor netem.
//
// Every chunk is delayed by half the round-trip time in each direction. The proxies run in the same process as the load
// generator, so they add extra latency that grows with the load. A probe therefore measures the actual round-trip time
// through an identical proxy.
import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { type Duplex, Transform } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import { median } from "../../src/base/index.ts";
import { Cluster, type ClusterOptions } from "../../test/support/cluster/cluster.ts";
import { PeerProxies } from "../../test/support/cluster/peer-proxies.ts";
import { portOf } from "../../test/support/cluster/ports.ts";

const PROBE_PAUSE_MS = 10;

export class DelayedLinks implements AsyncDisposable {
  /** The configured round-trip time, excluding the proxies' own overhead. */
  readonly roundTripMs: number;
  readonly #alarm = new Worker(new URL("alarm-thread.ts", import.meta.url));
  /** The delayed chunks, sorted by deadline because all have the same delay. The timer is set for the first. */
  readonly #held: { readonly dueNs: bigint; readonly release: () => void }[] = [];

  constructor(roundTripMs: number) {
    this.roundTripMs = roundTripMs;
    this.#alarm.on("message", () => this.#releaseDue());
  }

  /** Starts a cluster whose members reach each other through these links. Clients reach them directly. */
  async startCluster(options: ClusterOptions): Promise<Cluster> {
    await using onFailure = new AsyncDisposableStack();
    const cluster = onFailure.use(await Cluster.create({ ...options, proxied: true }));
    (cluster.links ?? assert.fail()).intercept(() => this.#delayed(), { flushes: true });
    await cluster.startMembers();
    onFailure.move();
    return cluster;
  }

  /** Runs `work` while pinging an echo server. Returns its result and the median round-trip time in ms. */
  async roundTripDuring<Result>(work: () => Promise<Result>): Promise<readonly [Result, number]> {
    await using echo = net.createServer({ noDelay: true }, (socket) => socket.on("error", () => {}).pipe(socket));
    await once(echo.listen(0, "127.0.0.1"), "listening");
    await using resources = new AsyncDisposableStack();
    const proxies = await PeerProxies.listen({ targets: [portOf(echo)], pids: () => [process.pid] });
    resources.defer(() => proxies.close());
    proxies.intercept(() => this.#delayed());
    const probe = net.connect({ host: "127.0.0.1", port: Number(new URL(proxies.urls[0] ?? "").port), noDelay: true });
    resources.defer(() => void probe.destroy());
    await ping(probe); // not counted, because it includes connection setup

    const times: number[] = [];
    let isWorking = true;
    const keepPinging = async (): Promise<void> => {
      for (; isWorking; await delay(PROBE_PAUSE_MS)) times.push(await ping(probe));
    };
    const stop = (): void => {
      isWorking = false;
    };
    const [, result] = await Promise.all([keepPinging(), work().finally(stop)]);
    return [result, median(times) ?? assert.fail()];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#alarm.terminate();
  }

  #delayed(): Duplex {
    const stream: Transform = new Transform({
      transform: (chunk, _, next) => {
        this.#hold(() => stream.push(chunk));
        next();
      },
      flush: (end) => this.#hold(end),
    });
    return stream;
  }

  #hold(release: () => void): void {
    const dueNs = process.hrtime.bigint() + BigInt(Math.round((this.roundTripMs / 2) * 1e6));
    if (this.#held.push({ dueNs, release }) === 1) this.#alarm.postMessage(dueNs);
  }

  #releaseDue(): void {
    const now = process.hrtime.bigint();
    const due = this.#held.splice(0, this.#held.findLastIndex(({ dueNs }) => dueNs <= now) + 1);
    const [next] = this.#held;
    if (next !== undefined) this.#alarm.postMessage(next.dueNs);
    for (const { release } of due) release();
  }
}

async function ping(socket: net.Socket): Promise<number> {
  const begin = performance.now();
  socket.write(".");
  await once(socket, "data");
  return performance.now() - begin;
}
