// The operator workload, which runs as root during the fault phase. It compacts, grants a role temporarily, rotates the
// token key, and transfers leadership.
import type { Prng } from "../../../base/index.ts";
import { type Client, IndeterminateError, Maintenance, op, RpcError } from "../../../client/index.ts";
import type { RunStage } from "../stage.ts";
import { LOAN, SECRET_KEY } from "../users.ts";

interface Operator {
  readonly stage: RunStage;
  readonly client: Client;
  readonly random: Prng;
}

export async function operate(stage: RunStage): Promise<void> {
  const { run, plan } = stage;
  const operator = { stage, client: stage.connect("root"), random: run.random("operator") };
  const duties: ((operator: Operator) => Promise<void>)[] = [];
  if (!plan.isCalm) duties.push(moveLeader);
  if (plan.compacts) duties.push(compact, compact);
  if (plan.hasAuth) duties.push(lendRole, lendRole);
  if (plan.hasAuth && !plan.isCalm) duties.push(replaceTokenKey);
  while (stage.phase === "faults" && duties.length > 0) {
    await operator.random
      .pick(duties)(operator)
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
async function lendRole({ stage, client, random }: Operator): Promise<void> {
  const { run, evidence } = stage;
  const loan = { from: run.nowMs, until: Number.POSITIVE_INFINITY };
  const end = (): void => {
    loan.until = run.nowMs;
  };
  evidence.loans.push(loan);
  try {
    await client.auth.grantRole(LOAN.user, LOAN.role);
  } catch (error) {
    if (error instanceof RpcError && !(error instanceof IndeterminateError)) end();
    throw error;
  }
  await run.sleep(random.integer({ from: 100, to: 1500 }));
  // An earlier revocation may have been applied late, so the role may already be gone.
  await stage.unlessFailed(client.auth.revokeRole(LOAN.user, LOAN.role).then(end), "failed-precondition");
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
  await stage.unlessFailed(moved, "member doesn't lead", "bad transferee");
}
