// Checks the linearizability of state without revisions, such as leases, users and members. The existence of each item
// is modelled as a one-bit register.
import { checkHistory, type TransactionStep, transactionsModel } from "../../checker/index.ts";
import type { RegisterCall, RunEvidence } from "../evidence.ts";

/** Reports non-linearizable registers. A search that exhausts its budget is reported too, instead of passing. */
export function registersNotLinearizable({ registerCalls }: RunEvidence): readonly string[] {
  return [...Map.groupBy(registerCalls, ({ register }) => register).values()].flatMap((calls) => {
    const history = calls.map((call, index) => ({
      process: `${call.name} (${index + 1})`,
      input: { steps: toSteps(call) },
      invokedAt: call.invokedAt,
      returned: call.at === undefined ? undefined : { at: call.at, output: toOutput(call) },
    }));
    const result = checkHistory({ model: transactionsModel(), history });
    if (result.verdict === "linearizable") return [];
    if (result.verdict === "unknown") return [`linearizability is unknown: ${result.reason}`];
    return result.violations.map(({ explanation }) => explanation);
  });
}

function toSteps({ register: key, found, newValue }: RegisterCall): readonly TransactionStep[] {
  const steps: TransactionStep[] = [];
  if (found !== undefined) steps.push({ kind: "read", key });
  if (newValue !== undefined) steps.push({ kind: "write", key, value: toValue(newValue) });
  return steps;
}

function toOutput({ found }: RegisterCall): (string | null)[] {
  return found === undefined ? [] : [toValue(found)];
}

function toValue(exists: boolean): string | null {
  return exists ? "present" : null;
}
