// The operator, who works as root while the faults last: it compacts, lends a role, replaces the token key, and moves the leadership.
import type { Prng } from "../../../base/index.ts";
import { type Client, IndeterminateError, RpcError } from "../../../client/index.ts";
import { type RunStage, unlessFailed } from "../stage.ts";
import { LOAN } from "../users.ts";

interface Operator {
  readonly stage: RunStage;
  readonly client: Client;
  readonly random: Prng;
}

export async function operate(stage: RunStage): Promise<void> {
  const { run, plan } = stage;
  const operator = { stage, client: stage.connect("root"), random: run.random("operator") };
  const duties = [
    moveLeader,
    ...(plan.compacts ? [compact, compact] : []),
    ...(plan.hasAuth ? [lendRole, lendRole, replaceTokenKey] : []),
  ];
  while (stage.phase === "faults") {
    await unlessFailed(operator.random.pick(duties)(operator));
    await run.sleep(operator.random.integer({ from: 200, to: 4000 }));
  }
}

/** Keeps the revisions that the witness still needs. */
async function compact({ stage: { evidence }, client }: Operator): Promise<void> {
  evidence.compactedAtMost = evidence.revision;
  await client.compact(evidence.revision);
}

/** A loan ends only if both calls have a known outcome: a grant of unknown outcome may be applied after the revocation. */
async function lendRole({ stage: { run, evidence }, client, random }: Operator): Promise<void> {
  const loan = { from: run.nowMs, until: Number.POSITIVE_INFINITY };
  evidence.loans.push(loan);
  try {
    await client.auth.grantRole(LOAN.user, LOAN.role);
  } catch (error) {
    if (error instanceof RpcError && !(error instanceof IndeterminateError)) loan.until = run.nowMs;
    throw error;
  }
  await run.sleep(random.integer({ from: 100, to: 3000 }));
  await client.auth.revokeRole(LOAN.user, LOAN.role);
  loan.until = run.nowMs;
}

async function replaceTokenKey({ stage, client }: Operator): Promise<void> {
  await client.auth.rotateTokenKey();
  stage.counts["token keys replaced"]++;
}

async function moveLeader({ stage, client, random }: Operator): Promise<void> {
  const { run, counts } = stage;
  const target = random.pick(run.members);
  if (target === run.leader || random.chance(0.5)) return;
  await client.maintenance.moveLeader(run.cluster.member(target).id);
  counts["leadership transfers"]++;
}
