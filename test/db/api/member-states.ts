// Members in the states that the API treats specially. Each is part of a real cluster in memory, and disposing it ends
// that cluster.
import {
  type HostedMember,
  MemoryCluster,
  type MemoryHostOptions,
  type ServedMember,
} from "../../support/memory-host.ts";

export interface ClusteredMember extends AsyncDisposable {
  readonly cluster: MemoryCluster;
  readonly hosted: HostedMember;
  readonly member: ServedMember["member"];
  readonly address: string;
}

export async function serveLeader(options: MemoryHostOptions = {}): Promise<ClusteredMember> {
  const cluster = await MemoryCluster.start({ ...options, size: 1 });
  return served(cluster, cluster.at(0));
}

/** `hosted.isolate()` takes its leader away. */
export async function serveFollower(options: MemoryHostOptions = {}): Promise<ClusteredMember> {
  const cluster = await MemoryCluster.start({ ...options, size: 3 });
  return served(cluster, cluster.at(1));
}

/** It has had no leader since its start. `hosted.rejoin()` gives it one. */
export async function serveRestarted(options: MemoryHostOptions = {}): Promise<ClusteredMember> {
  const cluster = await MemoryCluster.start({ ...options, size: 3 });
  const hosted = cluster.at(1);
  hosted.crash();
  await hosted.isolate();
  void hosted.start();
  return served(cluster, hosted);
}

/**
 * It has never caught up, and knows neither a leader nor that it is a learner. It refuses calls after three short
 * election timeouts.
 */
export async function serveJoining(options: MemoryHostOptions = {}): Promise<ClusteredMember> {
  const cluster = await MemoryCluster.start({ config: { electionTimeoutMs: 100 }, ...options, size: 1 });
  const hosted = await cluster.add({ isLearner: true });
  await hosted.isolate();
  void hosted.start();
  return served(cluster, hosted);
}

export async function serveLearner(): Promise<ClusteredMember> {
  const cluster = await MemoryCluster.start({ size: 1 });
  const hosted = await cluster.add({ isLearner: true });
  await hosted.start();
  return served(cluster, hosted);
}

async function served(cluster: MemoryCluster, hosted: HostedMember): Promise<ClusteredMember> {
  const address = await hosted.listen();
  return {
    cluster,
    hosted,
    member: hosted.member,
    address,
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}
