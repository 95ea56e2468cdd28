// Runs one torture test: starts a cluster with clients and watchers, injects faults, and then checks the results.
import { cpSync, lstatSync, mkdtempSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { Prng } from "../../src/base/index.ts";
import { Cluster } from "../support/cluster/cluster.ts";
import type { Product } from "../support/cluster/member-process.ts";
import { Channel } from "../support/wire/channel.ts";
import { callRpc } from "../support/wire/rpcs.ts";
import { type FaultCounts, makeFaults, makeNetworkFaults } from "./faults.ts";
import { randomFaults } from "./network/catalogue.ts";
import { Hosts } from "./network/hosts.ts";
import { hubJob } from "./network/hub-job.ts";
import { addressesOf, runTrial, type Trial } from "./network/trial.ts";
import { type Fault, type Outages, outagesByKind } from "./outages.ts";
import { verdictOf } from "./outcome.ts";
import { Workload } from "./workload.ts";

export interface TortureOptions {
  readonly product: Product;
  readonly seed: number;
  /** When to stop: after `kills` kills in a mix of all faults, or after `networkFaults` network-only faults. */
  readonly until: { readonly kills: number } | { readonly networkFaults: number };
  /**
   * If true, each member has its own network namespace. Otherwise, members use loopback, and proxies partition them.
   */
  readonly hosts?: boolean;
  readonly size?: number;
  readonly clients?: number;
  readonly keys?: number;
  /** Members and clients need certificates, and authentication is on. */
  readonly secure?: boolean;
}

type OnProgress = (line: string) => void;

export interface TortureResult {
  readonly faults: FaultCounts;
  readonly operations: number;
  readonly acknowledgedWrites: number;
  readonly unknown: number;
  readonly transactions: number;
  readonly serializableReads: number;
  readonly leases: number;
  readonly compactions: number;
  readonly gaps: number;
  /**
   * The number of snapshots that members installed from the leader. Always 0 for etcd, which logs a different message.
   */
  readonly snapshotsInstalled: number;
  readonly revisions: number;
  readonly watchStreams: number;
  readonly seconds: number;
  readonly outages: readonly Outages[];
  /** The results of the network faults. Empty unless `hosts` is set. */
  readonly trials: readonly Trial[];
  readonly violations: readonly string[];
  /** The directory with the data and logs, which is kept only if there are violations. */
  readonly directory: string;
}

/** Frequent snapshots make members that were down catch up from a snapshot. */
const FLAGS = ["--snapshot-count", "100"];
const SIZE = 3;
const NETWORK_FAULT_MS = { from: 500, to: 7000 };

const tortureOnHub = hubJob(import.meta, tortureOnHosts);

/** Runs the torture test. The seed determines the faults and operations, but not their timing. */
export function torture(options: TortureOptions, onProgress: OnProgress = () => {}): Promise<TortureResult> {
  if (options.hosts === true) return tortureOnHub({ ...options, keepIn: tmpdir() }, onProgress);
  return tortureOn(undefined, options, onProgress);
}

/** Runs on the hub, whose temporary files are deleted when it exits. After a failure, they are copied into `keepIn`. */
async function tortureOnHosts(
  options: TortureOptions & { readonly keepIn: string },
  onProgress: OnProgress,
): Promise<TortureResult> {
  await using hosts = await Hosts.create(options.size ?? SIZE);
  const keep = (): string => {
    const directory = mkdtempSync(path.join(options.keepIn, `keelson-${options.product}-`));
    cpSync(tmpdir(), directory, { recursive: true, filter: (file) => !lstatSync(file).isSocket() });
    return directory;
  };
  const result = await tortureOn(hosts, options, onProgress).catch((cause: unknown) => {
    throw new Error(`the run failed; data and logs: ${keep()}`, { cause });
  });
  return result.violations.length === 0 ? result : { ...result, directory: keep() };
}

async function tortureOn(
  hosts: Hosts | undefined,
  options: TortureOptions,
  onProgress: OnProgress,
): Promise<TortureResult> {
  const { product, seed, until, size = SIZE, clients = 12, keys = 6, secure = false } = options;
  const layout = hosts === undefined ? { size, proxied: true } : { hosts: hosts.members };
  const cluster = await Cluster.start({ product, flags: FLAGS, secure, ...layout });
  if (secure) await turnOnAuthentication(cluster);
  const workload = new Workload({ addresses: addressesOf(cluster, hosts), seed, clients, keys });
  const began = performance.now();
  let isSound = false;
  try {
    workload.start();
    const made: Fault[] = [];
    const onFault = (fault: Fault, what: string): void => {
      made.push(fault);
      onProgress(what);
    };
    const trials: Trial[] = [];
    const prng = new Prng(`torture/${seed}/faults`);
    const networkFaults = randomFaults(new Prng(`torture/${seed}/network`));
    const impair = async (own: Hosts): Promise<void> => {
      const fault = networkFaults.next().value;
      onProgress(fault.name);
      const durationMs = prng.integer(NETWORK_FAULT_MS);
      const unservedSince = (time: number): readonly string[] => workload.load.unservedSince(time);
      const trial = await runTrial(cluster, own, { fault, durationMs, unservedSince });
      trials.push(trial);
      if (trial.violations.length > 0) await cluster.restart(); // clear stuck connections before continuing
    };
    const common = { prng, onFault, impairNetwork: hosts && (() => impair(hosts)) };
    const faults = await ("kills" in until
      ? makeFaults(cluster, { ...common, kills: until.kills })
      : makeNetworkFaults(cluster, { ...common, count: until.networkFaults }));
    await workload.stop();
    const seconds = (performance.now() - began) / 1000;
    const violations = [...trials.flatMap((trial) => trial.violations), ...(await verdictOf(cluster, workload))];
    isSound = violations.length === 0;
    const { load, pairs, locks, compactor, watchers, laggingWatchers } = workload;
    return {
      faults,
      operations: load.history.length,
      acknowledgedWrites: load.acknowledged.length,
      unknown: load.unknown,
      transactions: pairs.answered.filter(({ operation }) => operation.kind === "transaction").length,
      serializableReads: pairs.answered.filter(({ operation }) => operation.kind === "serializable").length,
      leases: locks.leases.length,
      compactions: compactor.acknowledged,
      gaps: laggingWatchers.reduce((sum, { gaps }) => sum + gaps.length, 0),
      snapshotsInstalled: snapshotsInstalled(cluster),
      revisions: Math.max(...watchers.map(({ revision }) => revision)),
      watchStreams: [...watchers, ...laggingWatchers].reduce((sum, { streams }) => sum + streams, 0),
      seconds,
      outages: outagesByKind(made, load.acknowledged),
      trials,
      violations,
      directory: cluster.directory,
    };
  } finally {
    await workload.abort();
    await cluster.stop({ keepDirectory: !isSound });
  }
}

/** Enables authentication. The clients' certificate identifies them as root. */
async function turnOnAuthentication(cluster: Cluster): Promise<void> {
  const channel = await Channel.connect(cluster.member(0).clientUrl);
  const answers = [
    await callRpc(channel, "UserAdd", { name: "root", options: { no_password: true } }),
    await callRpc(channel, "UserGrantRole", { user: "root", role: "root" }),
    await callRpc(channel, "AuthEnable", {}),
  ];
  channel.close();
  const refused = answers.find(({ ok }) => !ok);
  if (refused !== undefined) throw new Error(`authentication can't be turned on: ${JSON.stringify(refused)}`);
}

function snapshotsInstalled(cluster: Cluster): number {
  return cluster.members
    .map(({ logFile }) => readFileSync(logFile, "utf8").split("installed a snapshot from the leader").length - 1)
    .reduce((sum, count) => sum + count, 0);
}
