// The largest histories that the checker decides, and its time for them, by kind of object and number of operations with an unknown outcome.
// Usage: node bench/checker-limits.ts [seconds per history, default 20]
import Table from "cli-table3";
import {
  type CheckResult,
  casRegisterModel,
  checkHistory,
  counterModel,
  type Model,
  type Operation,
  queueModel,
  setModel,
  transactionsModel,
} from "../src/lab/checker/index.ts";
import { registerHistory } from "./checker-histories.ts";
import { counterHistory, queueHistory, setHistory, transactionHistory, type Workload } from "./true-histories.ts";

const seconds = Number(process.argv[2] ?? 20);
if (!(seconds > 0 && seconds < Infinity)) {
  process.stderr.write(`checker-limits: "${process.argv[2]}" is not a number of seconds\n`);
  process.exit(2);
}

const table = new Table({
  head: ["object", "clients", "operations", "crashed", "right history", "with a wrong answer"],
  style: { head: [], border: [] },
});

/** Checks a history, and a copy in which `spoil` has planted an impossible result. */
function measure<Input, Output>(
  object: string,
  { clients, operations }: Workload,
  {
    model,
    history,
    wrong,
  }: {
    readonly model: Model<Input, Output>;
    readonly history: readonly Operation<Input, Output>[];
    /** A wrong result for an operation in the later half; undefined if none of its results could be wrong. */
    readonly wrong: (operation: Operation<Input, Output>) => { readonly output: Output } | undefined;
  },
): void {
  const crashed = history.filter(({ returned }) => returned === undefined).length;
  const spoiled = history.findIndex(
    (operation, index) => index > 0.7 * history.length && wrong(operation) !== undefined,
  );
  const other = history.map((operation, index) => {
    const answer = index === spoiled ? wrong(operation) : undefined;
    return operation.returned === undefined || answer === undefined
      ? operation
      : { ...operation, returned: { ...operation.returned, ...answer } };
  });
  table.push([object, clients, operations, crashed, timed(model, history), timed(model, other)]);
  process.stderr.write(`${object}\n`);
}

/** The verdict and its CPU time, which depends less on other programs than wall time does. */
function timed<Input, Output>(model: Model<Input, Output>, history: readonly Operation<Input, Output>[]): string {
  const began = process.cpuUsage();
  const spent = (): number => {
    const { user, system } = process.cpuUsage(began);
    return (user + system) / 1e6;
  };
  const request = { model, history, stepsMax: Number.MAX_SAFE_INTEGER, shouldStop: () => spent() > seconds };
  const { verdict }: CheckResult<Input, Output> = checkHistory(request);
  return `${verdict === "not-linearizable" ? "found" : verdict}, ${spent().toFixed(2)} s`;
}

const seed = "limits";
for (const [clients, operations, unknown] of [
  [5, 100_000, 0],
  [10, 2000, 0.05],
  [10, 2000, 0.2],
  [30, 2000, 0],
] as const) {
  const workload = { seed, clients, operations, unknown };
  measure("register with cas", workload, {
    model: casRegisterModel(),
    history: registerHistory({ ...workload, values: 5, reads: 0.34, cas: 0.33 }),
    wrong: ({ input, returned }) => (input.kind === "read" && returned ? { output: "never" } : undefined),
  });
}
for (const writes of ["append", "write"] as const) {
  for (const [clients, operations, unknown] of [
    [10, 30, 0.2],
    [10, 3000, 0.05],
    [10, 10_000, 0],
  ] as const) {
    const workload = { seed, clients, operations, unknown };
    measure(`transactions that ${writes}, 10 keys`, workload, {
      model: transactionsModel(),
      history: transactionHistory({ ...workload, keys: 10, writes }),
      wrong: ({ input, returned }) => {
        const read = input.steps.findIndex(({ kind }) => kind === "read");
        return returned && read !== -1 ? { output: returned.output.with(read, "never") } : undefined;
      },
    });
  }
}
for (const [clients, operations, unknown] of [
  [5, 1000, 0.05],
  [5, 10_000, 0],
] as const) {
  const workload = { seed, clients, operations, unknown };
  measure("counter", workload, {
    model: counterModel(),
    history: counterHistory(workload),
    wrong: ({ input, returned }) => (input.kind === "read" && returned ? { output: 1 } : undefined),
  });
  measure("set", workload, {
    model: setModel(),
    history: setHistory(workload),
    wrong: ({ input, returned }) =>
      input.kind === "read" && Array.isArray(returned?.output) ? { output: returned.output.slice(1) } : undefined,
  });
  for (const isFilledFirst of [true, false]) {
    measure(`queue, ${isFilledFirst ? "filled, then emptied" : "often empty"}`, workload, {
      model: queueModel(),
      history: queueHistory({ ...workload, isFilledFirst }),
      wrong: ({ input, returned }) => (input.kind === "dequeue" && returned?.output ? { output: 1 } : undefined),
    });
  }
}
process.stdout.write(`at most ${seconds} s of one core each, node ${process.version}\n${table}\n`);
