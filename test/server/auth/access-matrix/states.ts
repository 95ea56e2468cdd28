// The member states that the access matrix tests. Each function drives a member of a new cluster into one state, holds
// it there, and verifies the state externally.
import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import type { MemberProcess } from "../../../support/cluster/member-process.ts";
import { eventually } from "../../../support/eventually.ts";
import { runKeelson } from "../../../support/run-program.ts";
import type { ClusterState } from "./admin.ts";
import { type Caller, formerRoot } from "./callers.ts";
import { type GuardedCluster, join, portsOf, QUICK, raftStatus, secureUrl, type TokenKind } from "./guarded-cluster.ts";
import { commitsUpTo, entriesUpTo } from "./peer-filter.ts";
import { Stage } from "./secrets.ts";

/** A member that is ready for the calls. */
export interface Subject {
  readonly member: MemberProcess;
  /** The member is a full member that lags: it has applied the history up to the end of this stage. */
  readonly lagsAt?: Stage;
  /** Callers that exist only in this state. */
  readonly callers?: readonly Caller[];
  /** Parts of the cluster's state that change because the member leaves this state. */
  readonly changes?: readonly (keyof ClusterState)[];
  /** Starts shutting the member down. The callers connect beforehand, and their calls may get no response. */
  readonly stop?: () => Promise<void>;
  /** Rejects unless the member is in the state. Called after the last call was sent. */
  readonly prove: () => Promise<void>;
  /**
   * Lets the member leave the state. Called once all calls have been sent, so that some are handled in the state and
   * the blocked ones during the transition. If undefined, the state lasts until all calls have completed.
   */
  readonly release?: () => Promise<void>;
}

interface State {
  readonly name: string;
  readonly enter: (cluster: GuardedCluster) => Promise<Subject>;
  readonly tokenKinds: readonly TokenKind[];
}

const SIMPLE = ["simple"] as const;
/**
 * JWTs are verified asynchronously, with a key that outlives the cluster. So they are also tested in the states where
 * the users or the cluster change.
 */
const BOTH = ["simple", "jwt"] as const;

/** The states that wait for timeouts come first, so that the others run meanwhile. */
export const STATES: readonly State[] = [
  { name: "partitioned", enter: cutOff, tokenKinds: SIMPLE },
  { name: "joining, after a restart", enter: joiningAfterRestart, tokenKinds: SIMPLE },
  { name: "joining", enter: joining, tokenKinds: BOTH },
  { name: "starting", enter: starting, tokenKinds: SIMPLE },
  { name: "catching up from before authentication", enter: catchingUp(Stage.beforeAuth), tokenKinds: SIMPLE },
  { name: "catching up from before a revocation", enter: catchingUp(Stage.afterAuth), tokenKinds: BOTH },
  { name: "the leader", enter: leading, tokenKinds: SIMPLE },
  { name: "a learner", enter: learner, tokenKinds: SIMPLE },
  { name: "restored", enter: restored, tokenKinds: BOTH },
  { name: "stopping", enter: stopping, tokenKinds: SIMPLE },
];

async function leading(cluster: GuardedCluster): Promise<Subject> {
  const [member] = cluster.members;
  await cluster.start({ size: 2 });
  await cluster.write();
  return { member, prove: async () => assert.equal((await raftStatus(member)).raftState, "StateLeader") };
}

/**
 * A member that restarts after a crash. Calls start as soon as its port is open, and it learns of no leader until all
 * have been sent.
 */
async function starting(cluster: GuardedCluster): Promise<Subject> {
  const member = cluster.members[2];
  await cluster.start({ size: 3 });
  await cluster.write();
  await cluster.reaches(member, Stage.afterRevocation);
  await member.kill();
  cluster.filter(member, () => undefined);
  member.start();
  await eventually("the client port is open", () => isListening(member));
  return { member, prove: () => hasNoLeader(member), release: () => catchUp(cluster, member) };
}

/** A member that joins a cluster with authentication, and has received only the entries before the first user. */
async function joining(cluster: GuardedCluster): Promise<Subject> {
  const member = cluster.members[2];
  await cluster.start({ size: 2 });
  await cluster.write();
  await cluster.add(member, { isLearner: false });
  cluster.filter(member, entriesUpTo(cluster.lastIndexes.get(Stage.beforeAuth) ?? 0));
  await join(member);
  const prove = () => follows(cluster, member, Stage.beforeAuth);
  await prove();
  return { member, changes: ["learners"], prove, release: () => catchUp(cluster, member) };
}

/** A joining member that restarts and never catches up. Calls that wait for the catch-up time out. */
async function joiningAfterRestart(cluster: GuardedCluster): Promise<Subject> {
  const { member, prove } = await joining(cluster);
  await member.stop();
  member.addFlags(QUICK);
  member.start();
  await prove();
  return { member, prove };
}

/** A follower that has applied no entry since the end of `lagsAt`. */
function catchingUp(lagsAt: Stage): State["enter"] {
  return async (cluster) => {
    const member = cluster.members[2];
    await cluster.start({ size: 3 });
    await cluster.write((stage, lastIndex) => {
      if (stage === lagsAt) cluster.filter(member, commitsUpTo(lastIndex));
    });
    const prove = () => follows(cluster, member, lagsAt);
    await prove();
    return { member, lagsAt, prove, release: () => catchUp(cluster, member) };
  };
}

export async function learner(cluster: GuardedCluster): Promise<Subject> {
  const member = cluster.members[2];
  await cluster.start({ size: 2 });
  await cluster.write();
  await cluster.add(member, { isLearner: true });
  await join(member);
  await member.ready();
  const prove = async () => assert.equal((await fetch(`${member.clientUrl}/readyz/non_learner`)).status, 503);
  return { member, prove };
}

/** An up-to-date member that is partitioned from its peers. Calls that need a quorum time out. */
async function cutOff(cluster: GuardedCluster): Promise<Subject> {
  const member = cluster.members[2];
  member.addFlags(QUICK);
  await cluster.start({ size: 3 });
  await cluster.write();
  await cluster.reaches(member, Stage.afterRevocation);
  cluster.links.partition([[0, 1], [2]]);
  await eventually("the member has lost its leader", async () => (await raftStatus(member)).lead === "0");
  return { member, prove: () => hasNoLeader(member) };
}

/** A new cluster of one member, from a backup. No user has signed in, so it has no key for tokens yet. */
async function restored(cluster: GuardedCluster): Promise<Subject> {
  const [member] = cluster.members;
  await cluster.start({ size: 2 });
  await cluster.write();
  const backup = cluster.file("backup.db");
  const env = { ETCDCTL_PASSWORD: cluster.history.rootPassword, ETCDCTL_USER: "root" };
  const saved = await runKeelson(["snapshot", "save", backup, `--endpoints=${member.clientUrl}`], { env });
  assert.equal(saved.status, 0, saved.stderr);
  await Promise.all(cluster.members.map((each) => each.kill()));
  member.addFlags(`--data-dir=${cluster.file("restored")}`, QUICK); // it waits for one election timeout
  const written = await runKeelson(["snapshot", "restore", backup, ...member.flags]);
  assert.equal(written.status, 0, written.stderr);
  member.start();
  await member.ready();
  const prove = async () => assert.deepEqual(cluster.loggedTokenKeys(), [], "the restored log has no token key");
  return { member, callers: [formerRoot(cluster)], prove };
}

/**
 * A leader after SIGTERM. It has closed its ports, and serves its open connections until another member has taken over.
 */
async function stopping(cluster: GuardedCluster): Promise<Subject> {
  const [member, successor] = cluster.members;
  await cluster.start({ size: 3 });
  await cluster.write();
  const handingOver = Promise.withResolvers<void>();
  for (const follower of cluster.members.slice(1))
    cluster.filter(follower, (message) => (message.type === "TimeoutNow" ? void handingOver.resolve() : message));
  return {
    member,
    changes: ["leader"],
    async stop() {
      member.signal("SIGTERM");
      await handingOver.promise;
    },
    async prove() {
      assert.ok(member.isRunning, "the member is still running");
      assert.equal(await isListening(member), false, "the member has closed its client port");
    },
    async release() {
      cluster.release();
      assert.equal(await member.ended(), 0);
      cluster.admin.moveTo(secureUrl(successor));
    },
  };
}

/** Waits until `member` has a leader, and has applied the history up to the end of `stage` and no further. */
async function follows(cluster: GuardedCluster, member: MemberProcess, stage: Stage): Promise<void> {
  await cluster.reaches(member, stage);
  await eventually("the member knows the leader", async () => (await raftStatus(member)).lead !== "0");
}

async function hasNoLeader(member: MemberProcess): Promise<void> {
  assert.equal((await raftStatus(member)).lead, "0", "the member knows no leader");
}

async function catchUp(cluster: GuardedCluster, member: MemberProcess): Promise<void> {
  cluster.release();
  await cluster.reaches(member, Stage.afterRevocation);
}

async function isListening(member: MemberProcess): Promise<boolean> {
  const socket = net.connect({ host: "127.0.0.1", port: portsOf(member).client });
  return once(socket, "connect")
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy());
}
