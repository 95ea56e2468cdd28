// Converts the clients' operations to a history and checks it for linearizability.
import { checkHistory, type KeyValueInput, type KeyValueOutput, keyValueModel } from "../../../lab/checker/index.ts";
import type { CourseOperation } from "./result.ts";

/** Checks whether the operations are linearizable. */
export function checkOperations(operations: readonly CourseOperation[]) {
  return checkHistory<KeyValueInput, KeyValueOutput>({
    model: keyValueModel({ absent: "" }),
    history: operations.map(historyOperation),
  });
}

/** For each non-linearizable key, returns the first get that cannot be linearized. */
export function nonLinearizableGets(operations: readonly CourseOperation[]): Pick<CourseOperation, "key" | "client">[] {
  const result = checkOperations(operations);
  if (result.verdict !== "not-linearizable") return [];
  return result.violations.map(({ blocked }) => ({ key: blocked.input.key, client: String(blocked.process) }));
}

function historyOperation({ client, type, key, value, invokedAt, completedAt }: CourseOperation) {
  const output = type === "get" ? value : undefined;
  return {
    process: client,
    input: type === "get" ? ({ kind: "get", key } as const) : ({ kind: "put", key, value: value ?? "" } as const),
    invokedAt,
    returned: completedAt === undefined ? undefined : { at: completedAt, output },
  };
}
