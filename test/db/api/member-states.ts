// Starts members in the states that the API treats specially. Each member belongs to an in-memory cluster, which is
// stopped when the member is disposed.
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

/** Starts a follower. Call `hosted.isolate()` to disconnect it from the leader. */
export async function serveFollower(options: MemoryHostOptions = {}): Promise<ClusteredMember> {
  const cluster = await MemoryCluster.start({ ...options, size: 3 });
  return served(cluster, cluster.at(1));
}

/** Starts a member that has seen no leader since its restart. Call `hosted.rejoin()` to reconnect it. */
export async function serveRestarted(options: MemoryHostOptions = {}): Promise<ClusteredMember> {
  const cluster = await MemoryCluster.start({ ...options, size: 3 });
  const hosted = cluster.at(1);
  hosted.crash();
  await hosted.isolate();
  void hosted.start();
  return served(cluster, hosted);
}

/**
 * Starts a joining member that has never caught up, so it knows neither the leader nor that it is a learner. It rejects
 * calls after three short election timeouts.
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
