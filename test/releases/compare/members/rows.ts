// The member table. Each row runs the operations on real processes, and checks the members after each operation.
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { messageOf } from "../../../../src/base/index.ts";
import { eventually } from "../../../support/eventually.ts";
import { withoutVolumes } from "../../../support/private-volume.ts";
import { type CellResult, type Outcome, type Problem, ProblemError, problemsIn, problemsOf } from "../outcome.ts";
import { divide, type Row, type RowRequest, type RowResults } from "../row.ts";
import { CONDITIONS, type Condition } from "./conditions.ts";
import { Deployment, KINDS, type Kind, TIMEOUT_MS } from "./deployment.ts";
import type { Operation } from "./operation.ts";
import { OPERATIONS } from "./operations.ts";

const TOLERANCE = { factor: 1.5, marginMs: 2000 };
const HANG_MS = 90_000;

export const MEMBER_ROWS: readonly Row[] = Object.entries(CONDITIONS).flatMap(([name, condition]) =>
  KINDS.map((kind) => ({
    name: `members/${kind}/${name}`,
    ...divide(OPERATIONS, (operation, operationName) => {
      const suitsKind = [condition, operation].every(({ only = kind }) => only === kind);
      const isListed = condition.operations?.[kind]?.includes(operationName) ?? true;
      return suitsKind && isListed && (operation.conditions?.includes(name) ?? true);
    }),
    isSimulated: false,
    tolerance: TOLERANCE,
    run: (request: RowRequest) => runRow(kind, condition, request),
  })),
);

async function runRow(kind: Kind, condition: Condition, { directory, operations }: RowRequest): Promise<RowResults> {
  const results: RowResults = {};
  let deployment: Deployment | undefined;
  for (const name of operations) {
    let result: CellResult;
    try {
      if (withoutVolumes !== false) throw new Error(withoutVolumes);
      if (deployment === undefined) {
        deployment = await Deployment.create(kind, directory, condition.environment);
        await deployment.start();
      }
      result = { outcomes: [await runCell(deployment, condition, OPERATIONS[name] ?? assert.fail(name))] };
    } catch (error) {
      const exits = deployment === undefined ? [] : exitsOf(deployment);
      result = { notRun: [messageOf(error), ...exits.map(({ detail }) => detail)].join("\n") };
    }
    results[name] = result;
    // A problem must not affect the following cells.
    if ("notRun" in result || problemsIn(result.outcomes).length > 0) {
      await deployment?.[Symbol.asyncDispose]();
      deployment = undefined;
    }
  }
  await deployment?.[Symbol.asyncDispose]();
  return results;
}

/** Throws if the operation fails before its condition is in effect. */
async function runCell(deployment: Deployment, condition: Condition, operation: Operation): Promise<Outcome> {
  await using client = deployment.connect();
  const checks: (() => unknown)[] = [];
  const afterwards = (check: () => unknown) => checks.push(check);
  let beganMs: number | undefined;
  const start = async (): Promise<void> => {
    await condition.begin?.(deployment, afterwards);
    beganMs = performance.now();
  };
  const context = { deployment, client, start, afterwards };
  const problems = await supervise(deployment, () => operation.run(context));
  if (beganMs === undefined) throw new Error(`the preparation failed: ${problems[0]?.detail ?? problems[0]?.kind}`);
  const durationMs = performance.now() - beganMs;

  for (const check of [...checks, () => checkMembers(deployment)]) {
    if (exitsOf(deployment).length === 0) problems.push(...(await supervise(deployment, check)));
  }
  // After an exit, the errors and the duration depend only on which call happened to be in flight.
  const exits = exitsOf(deployment);
  return exits.length > 0 ? { problems: exits, durationMs: 0 } : { problems, durationMs };
}

/** Runs an action, but stops waiting for it if it hangs, or if a member stays down. */
async function supervise(deployment: Deployment, action: () => unknown): Promise<Problem[]> {
  const problems = problemsOf(action);
  let secondsDown = 0;
  for (let waitedMs = 0; waitedMs < HANG_MS && secondsDown < 3; waitedMs += 1000) {
    const result = await Promise.race([problems, delay(1000)]);
    if (result !== undefined) return result;
    secondsDown = exitsOf(deployment).length > 0 ? secondsDown + 1 : 0;
  }
  return [{ kind: "hang" }];
}

/** Once the condition has ended, every member must accept writes, and have all acknowledged data. */
async function checkMembers(deployment: Deployment): Promise<void> {
  for (const { clientUrl } of deployment.members) {
    await using client = deployment.connect({ endpoints: clientUrl });
    await eventually("a write succeeds", () => client.put("probe", ""), { timeoutMs: TIMEOUT_MS }).catch((error) => {
      throw new ProblemError({ kind: "hang", subject: "no writes afterwards", detail: messageOf(error) });
    });
    await deployment.checkData(client);
  }
}

function exitsOf({ cluster }: Deployment): readonly Problem[] {
  const exited = cluster.members.filter(({ isRunning }) => !isRunning);
  return exited.map(({ name, log }) => ({ kind: "exit", detail: `${name}: ${log.trim().split("\n").at(-1)}` }));
}
