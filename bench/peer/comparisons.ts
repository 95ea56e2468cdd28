// Defines the comparisons of `npm run bench`: the workloads for each peer product, and the servers that they need.

import { skipWithout as skipWithoutRelease } from "../../test/releases/releases.ts";
import { Cluster, type ClusterOptions } from "../../test/support/cluster/cluster.ts";
import { etcdVersion, skipWithout } from "../../test/support/system-programs.ts";
import { bundlePackage } from "../bundles.ts";
import { buildPreviousRelease, PREVIOUS_RELEASE } from "../previous-release.ts";
import { applicationRows } from "./application-rows.ts";
import { measureClient, measureImport, type Target, targetOf } from "./client-rows.ts";
import { DelayedLinks } from "./delayed-links.ts";
import { limitedMemoryRows, limitMemory, swapRow } from "./deployment-rows.ts";
import { measureFailover } from "./failover-row.ts";
import { Floor } from "./floor.ts";
import { LIGHT_PUTS_PER_SECOND, measureLightUse } from "./light-row.ts";
import { measureIdle, measureLoad } from "./load-row.ts";
import { fillKeys, LARGER_PUT_ROW, LOOP_ROWS, type LoopRow, loopRow, measureRow } from "./loop-rows.ts";
import { natsVersion, skipWithoutNats, startNats } from "./nats.ts";
import type { Figure } from "./report.ts";
import { measureInTurns, type Reading, type Row, type Sides } from "./row.ts";
import { DEFAULT_PEER_URL_FLAGS, measureCommand, measureStart } from "./start-rows.ts";
import { type Measured, percentiles } from "./throughput.ts";
import { measureFanOut, measureWatchLatency, type WatchMeasured } from "./watch-rows.ts";

const WARM_UP_SECONDS_MAX = 2;
const ROUND_TRIPS_MS = [1, 20];
/** A bulk load of more keys than this runs for only one round. */
const REPEATED_KEYS_MAX = 100_000;
/** A round of light use is this many times as long as other rounds, because it makes so few calls. */
const LIGHT_USE_ROUND_FACTOR = 5;
const MEBIBYTE = 2 ** 20;
const BASIC_ROWS = ["put, 1 client", "put, 100 clients", "linearizable get, 1 client", "linearizable get, 100 clients"];
/** The rows of --brief: the basic workloads, and every workload in which etcd has been ahead with TLS. */
const BRIEF_ROWS = [
  /^(put|linearizable get), (1 client|100 clients)/,
  /between members: .*, 1 client$/,
  /^watch, 10 watchers/,
  /^idle cluster$/,
];

export interface Settings {
  readonly rounds: number;
  /** The length of a round. */
  readonly seconds: number;
  /** The sizes of the bulk loads. */
  readonly keys: readonly number[];
  /** Runs only the rows whose name contains this string. */
  readonly only: string;
  /** Measures only BRIEF_ROWS. All rows still warm up, so that the results are comparable with a full run. */
  readonly brief: boolean;
  readonly secure: boolean;
  /** The directory of a second version of etcd. */
  readonly alsoEtcd?: string | undefined;
  /** Receives the figures of each row when it is done. */
  readonly onRow: (figures: readonly Figure[]) => void;
}

export interface Comparison {
  /** Returns a message if a required program is not installed, and otherwise false. */
  readonly missing: () => string | false;
  readonly run: (settings: Settings) => Promise<Figure[]>;
}

type Server = Pick<ClusterOptions, "product" | "checkout" | "etcdDirectory">;

/** How the clusters of a group of rows differ from the others. */
interface Setup {
  readonly links?: DelayedLinks;
  readonly secure?: boolean;
  readonly limitsMemory?: boolean;
}

const OWN: Server = { product: "keelson" };

export const COMPARISONS: ReadonlyMap<string, Comparison> = new Map([
  ["etcd", { missing: () => skipWithout("etcd"), run: compareWithEtcd }],
  ["nats", { missing: skipWithoutNats, run: compareWithNats }],
  ["floor", { missing: () => false, run: compareWithBaseline }],
  ["keelson", { missing: () => false, run: (settings) => compareWithServers(new Map([["keelson", OWN]]), settings) }],
  ["release", { missing: () => skipWithoutRelease(PREVIOUS_RELEASE.commit), run: compareWithRelease }],
] satisfies [string, Comparison][]);

function compareWithEtcd(settings: Settings): Promise<Figure[]> {
  const peers = new Map<string, Server>();
  for (const etcdDirectory of new Set([undefined, settings.alsoEtcd]))
    peers.set(`etcd ${etcdVersion(etcdDirectory)}`, { product: "etcd", etcdDirectory });
  return compareWithServers(peers, settings);
}

function compareWithRelease(settings: Settings): Promise<Figure[]> {
  const release = { ...OWN, checkout: buildPreviousRelease() };
  return compareWithServers(new Map([[`Keelson ${PREVIOUS_RELEASE.version}`, release]]), settings);
}

async function compareWithServers(peers: ReadonlyMap<string, Server>, settings: Settings): Promise<Figure[]> {
  const { secure } = settings;
  const clusters = async (servers: AsyncDisposableStack, setup: Setup = {}): Promise<Sides<Cluster>> => {
    const start = async (server: Server): Promise<Cluster> => {
      const options = { ...server, size: 3, secure: setup.secure ?? secure };
      const cluster = servers.use(await (setup.links?.startCluster(options) ?? Cluster.create(options)));
      if (setup.limitsMemory) limitMemory(cluster);
      if (setup.links === undefined) await cluster.startMembers();
      await fillKeys(cluster);
      return cluster;
    };
    const sides = { keelson: await start(OWN), peers: new Map<string, Cluster>() };
    for (const [name, server] of peers) sides.peers.set(name, await start(server));
    return sides;
  };
  const figures = await measureChosen(clusterRows(settings), clusters, settings);
  for (const roundTripMs of ROUND_TRIPS_MS) {
    await using links = new DelayedLinks(roundTripMs);
    figures.push(
      ...(await measureChosen(delayedRows(links, settings), (servers) => clusters(servers, { links }), settings)),
    );
  }
  if (!secure) {
    const groups: readonly (readonly [Row<Cluster>[], Setup])[] = [
      [[closedLoopRow(LARGER_PUT_ROW, settings)], {}],
      [applicationRows(settings.seconds), {}],
      [tlsRows(settings), { secure: true }],
      [limitedMemoryRows(settings.seconds), { limitsMemory: true }],
    ];
    for (const [rows, setup] of groups)
      figures.push(...(await measureChosen(rows, (servers) => clusters(servers, setup), settings)));
  }
  const products = async (): Promise<Sides<Server>> => ({ keelson: OWN, peers });
  return [...figures, ...(await measureChosen(newClusterRows(settings), products, settings))];
}

function compareWithNats(settings: Settings): Promise<Figure[]> {
  const start = async (servers: AsyncDisposableStack): Promise<Sides<() => Promise<Target>>> => {
    const cluster = servers.use(await Cluster.start({ product: "keelson", size: 3 }));
    const { target } = servers.use(await startNats());
    return { keelson: () => targetOf(cluster), peers: new Map([[`NATS ${natsVersion()}`, target]]) };
  };
  return measureChosen(
    programRows((target: () => Promise<Target>) => target(), settings),
    start,
    settings,
  );
}

function compareWithBaseline(settings: Settings): Promise<Figure[]> {
  type Side = (seconds: number) => Promise<Pick<Measured, "perSecond" | "p50" | "p99" | "latencies">>;
  const put = loopRow("put, 1 client");
  const start = async (servers: AsyncDisposableStack): Promise<Sides<Side>> => {
    const cluster = servers.use(await Cluster.start({ product: "keelson", size: 3 }));
    const floor = servers.use(await Floor.start());
    await fillKeys(cluster);
    // Warm up the JIT with the other workloads, as happens in the comparison with etcd.
    for (const row of LOOP_ROWS) await measureRow(cluster, row, settings.seconds);
    const baseline: Side = (seconds) => floor.measure(seconds);
    return { keelson: (seconds) => measureRow(cluster, put, seconds), peers: new Map([["baseline", baseline]]) };
  };
  const row = warmedRow(put.name, settings, async (side: Side, seconds) => rateAndLatency(await side(seconds)));
  return measureChosen([row], start, settings);
}

/** Starts the servers only if a row is chosen, and stops them afterwards. */
async function measureChosen<Side>(
  rows: readonly Row<Side>[],
  start: (servers: AsyncDisposableStack) => Promise<Sides<Side>>,
  { only, brief, rounds, onRow }: Settings,
): Promise<Figure[]> {
  const chosen = rows.filter(({ name }) => name.includes(only));
  const isMeasured = ({ name }: Row<Side>): boolean => !brief || BRIEF_ROWS.some((pattern) => pattern.test(name));
  if (!chosen.some(isMeasured)) return [];
  await using servers = new AsyncDisposableStack();
  return await measureInTurns(chosen, await start(servers), { rounds, onRow, isMeasured });
}

/** The failover row comes last, because a restarted member loses its JIT-compiled code. */
function clusterRows(settings: Settings): Row<Cluster>[] {
  const command: Row<Cluster> = {
    name: "CLI get command",
    measure: async (cluster) => [["time", await measureCommand(cluster), "ms"]],
  };
  return [
    ...LOOP_ROWS.map((row) => closedLoopRow(row, settings)),
    ...programRows(targetOf, settings),
    {
      name: "client library: import",
      warmUp: async (cluster) => cluster.product === "keelson" && bundlePackage(),
      measure: async (cluster) => [["time", await measureImport(cluster), "ms"]],
    },
    ...[10, 100, 1000].map((watchers) =>
      warmedRow(
        `watch, ${watchers.toLocaleString("en-US")} watchers on one key`,
        settings,
        async (cluster: Cluster, seconds) => watchReadings(await measureFanOut(cluster, { watchers, seconds })),
      ),
    ),
    warmedRow("watch, 1 watcher at 500 puts/s", settings, async (cluster: Cluster, seconds) =>
      watchReadings(await measureWatchLatency(cluster, { rate: 500, seconds: 3 * seconds })),
    ),
    ...(settings.secure ? [] : [command]), // with TLS it would need the flags for certificates
    {
      name: "kill -9 of the leader",
      measure: async (cluster) => [["failover time", await measureFailover(cluster), "s"]],
    },
  ];
}

function closedLoopRow(row: LoopRow, settings: Settings): Row<Cluster> {
  return warmedRow(row.name, settings, async (cluster: Cluster, seconds) =>
    loopReadings(await measureRow(cluster, row, seconds)),
  );
}

function programRows<Side>(find: (side: Side) => Promise<Target>, settings: Settings): Row<Side>[] {
  return (["put", "get"] as const).map((method) =>
    warmedRow(`client library: ${method}, 100 in flight`, settings, async (side: Side, seconds) => {
      const { perSecond, cpu } = await measureClient(await find(side), { method, seconds });
      return [
        ["throughput", perSecond, "/s"],
        ["client CPU", cpu, "µs/call"],
      ];
    }),
  );
}

/** Returns the rows with mutual TLS that run without --tls too. */
function tlsRows(settings: Settings): Row<Cluster>[] {
  const small = BASIC_ROWS.map(loopRow).map((row) => closedLoopRow({ ...row, name: `mTLS: ${row.name}` }, settings));
  return [...small, swapRow(settings.seconds)];
}

function delayedRows(links: DelayedLinks, settings: Settings): Row<Cluster>[] {
  return BASIC_ROWS.map(loopRow).map((row) =>
    warmedRow(`${links.roundTripMs} ms between members: ${row.name}`, settings, async (cluster: Cluster, seconds) => {
      const [measured, roundTripMs] = await links.roundTripDuring(() => measureRow(cluster, row, seconds));
      return [...rateAndLatency(measured), ["round trip", roundTripMs, "ms"], ["failures", measured.failures, ""]];
    }),
  );
}

/** Returns the rows that start new members for each round. */
function newClusterRows({ keys, secure, seconds }: Settings): Row<Server>[] {
  const loadRow = (count: number): Row<Server> => ({
    name: `${count.toLocaleString("en-US")} keys loaded`,
    ...(count > REPEATED_KEYS_MAX && { roundsMax: 1 }),
    async measure(server) {
      const { perSecond, residentBytes, diskBytes, restartSeconds } = await measureLoad({ ...server, secure }, count);
      return [
        ["throughput", perSecond, "/s"],
        ["memory per member", residentBytes / MEBIBYTE, "MiB"],
        ["disk space per member", diskBytes / MEBIBYTE, "MiB"],
        ["restart time", restartSeconds, "s"],
      ];
    },
  });
  const startRow = (url: string, flags: readonly string[]): Row<Server> => ({
    name: `startup of a single member with ${url}`,
    measure: async (server) => [["time", await measureStart({ ...server, flags }), "s"]],
  });
  return [
    startRow("the default peer URL", DEFAULT_PEER_URL_FLAGS),
    startRow("its own peer URL", []),
    {
      name: "put, 1 client, just after startup",
      async measure(server) {
        await using cluster = await Cluster.start({ ...server, secure, size: 3 });
        return rateAndLatency(await measureRow(cluster, loopRow("put, 1 client"), seconds));
      },
    },
    {
      name: `put, ${LIGHT_PUTS_PER_SECOND} per second, just after startup`,
      async measure(server) {
        const { p50 } = percentiles(await measureLightUse({ ...server, secure }, LIGHT_USE_ROUND_FACTOR * seconds));
        return [["median latency", p50, "ms"]];
      },
    },
    {
      name: "idle cluster",
      async measure(server) {
        const { residentBytes, anonymousBytes } = await measureIdle({ ...server, secure }, seconds);
        return [
          ["memory per member", residentBytes / MEBIBYTE, "MiB"],
          ["memory without mapped files", anonymousBytes / MEBIBYTE, "MiB"],
        ];
      },
    },
    ...keys.map(loadRow),
  ];
}

/** Creates a row that warms up with one extra round, whose result is discarded. */
function warmedRow<Side>(
  name: string,
  { seconds }: Settings,
  measure: (side: Side, seconds: number) => Promise<readonly Reading[]>,
): Row<Side> {
  const warmUpSeconds = Math.min(seconds, WARM_UP_SECONDS_MAX);
  return { name, measure: (side) => measure(side, seconds), warmUp: (side) => measure(side, warmUpSeconds) };
}

function rateAndLatency({
  perSecond,
  p50,
  p99,
  latencies,
}: Pick<Measured, "perSecond" | "p50" | "p99" | "latencies">): Reading[] {
  return [
    ["throughput", perSecond, "/s"],
    ["p50", p50, "ms"],
    ["p99", p99, "ms", latencies],
  ];
}

function loopReadings(measured: Measured): Reading[] {
  return [
    ...rateAndLatency(measured),
    ["server CPU", measured.serverCpu, "µs/op"],
    ["load generator CPU", measured.clientCpu, "µs/op"],
    ["failures", measured.failures, ""],
  ];
}

function watchReadings(measured: WatchMeasured): Reading[] {
  return [...rateAndLatency(measured), ["server CPU", measured.serverCpu, "µs/event"]];
}
