// The operator workload, which runs as root during the fault phase. It compacts, grants a role temporarily, rotates the
// token key, and transfers leadership.
import type { Prng } from "../../../base/index.ts";
import { type Client, IndeterminateError, Maintenance, op, RpcError } from "../../../client/index.ts";
import type { RunStage } from "../stage.ts";
import { SECRET_KEY, TEMPORARY_GRANT } from "../users.ts";

interface Operator {
  readonly stage: RunStage;
  readonly client: Client;
  readonly random: Prng;
}

export async function operate(stage: RunStage): Promise<void> {
  const { run, plan } = stage;
  const operator = { stage, client: stage.connect("root"), random: run.random("operator") };
  const tasks: ((operator: Operator) => Promise<void>)[] = [];
  if (!plan.isFaultFree) tasks.push(moveLeader);
  if (plan.compacts) tasks.push(compact, compact);
  if (plan.hasAuth) tasks.push(grantRoleTemporarily, grantRoleTemporarily);
  if (plan.hasAuth && !plan.isFaultFree) tasks.push(replaceTokenKey);
  while (stage.phase === "faults" && tasks.length > 0) {
    await operator.random
      .pick(tasks)(operator)
      .catch((error) => stage.noteError(error));
    await run.sleep(operator.random.integer({ from: 100, to: 1500 }));
  }
}

/** Compacts only up to the last recorded revision, so that the watcher that records the history misses nothing. */
async function compact({ stage, client, random }: Operator): Promise<void> {
  const { evidence } = stage;
  const { revision } = evidence;
  if (revision === evidence.compactedAtMost) return;
  evidence.compactedAtMost = revision;
  await client.compact(revision, { physical: random.chance(0.3) });
  if (revision === 1) return;
  const before = { revision: revision - 1 };
  const call = random.pick<() => Promise<unknown>>([
    () => client.get(SECRET_KEY, before),
    () => client.txn({ do: [op.delete(SECRET_KEY), op.get(SECRET_KEY, before)] }).commit(),
    () => client.compact(revision),
  ]);
  await stage.expectRejection("a call that needs a compacted revision", call(), "revision compacted");
}

/**
 * Grants a role and later revokes it. The recorded period ends only if both calls have a known outcome, because an
 * indeterminate grant may be applied after the revocation.
 */
async function grantRoleTemporarily({ stage, client, random }: Operator): Promise<void> {
  const { run, evidence } = stage;
  const grant = { from: run.nowMs, until: Number.POSITIVE_INFINITY };
  const end = (): void => {
    grant.until = run.nowMs;
  };
  evidence.temporaryGrants.push(grant);
  try {
    await client.auth.grantRole(TEMPORARY_GRANT.user, TEMPORARY_GRANT.role);
  } catch (error) {
    if (error instanceof RpcError && !(error instanceof IndeterminateError)) end();
    throw error;
  }
  await run.sleep(random.integer({ from: 100, to: 1500 }));
  // An earlier revocation may have been applied late, so the role may already be gone.
  await stage.tryCall(
    client.auth.revokeRole(TEMPORARY_GRANT.user, TEMPORARY_GRANT.role).then(end),
    "failed-precondition",
  );
}

async function replaceTokenKey({ stage, client }: Operator): Promise<void> {
  await client.auth.rotateTokenKey();
  stage.counts["token keys replaced"]++;
}

/** Transfers leadership by sending MoveLeader directly to the leader. */
export async function transferLeadership(stage: RunStage, random: Prng): Promise<void> {
  const { leader } = stage.run;
  if (leader === undefined) return;
  await using client = stage.connect("root", { members: [leader], requestTimeoutMs: 2000 });
  await moveLeader({ stage, client, random });
}

async function moveLeader({ stage, client, random }: Operator): Promise<void> {
  const { run, counts } = stage;
  const target = random.pick(run.members);
  if (target === run.leader) return;
  const targetID = run.cluster.member(target).id;
  // With this header, which the web UI sends, a follower forwards the call.
  const forwarding = { kind: "write", metadata: { "keelson-forward": "true" } } as const;
  const call = random.chance(0.3)
    ? client.connection.unary(Maintenance.method.moveLeader, { targetID }, forwarding)
    : client.maintenance.moveLeader(targetID);
  const moved = call.then(() => counts["leadership transfers"]++);
  await stage.tryCall(moved, "member doesn't lead", "bad transferee");
}
