// Records the clients' history, and checks it for linearizability.

import type { LogIndex } from "../../../raft/index.ts";
import {
  type CellOperation,
  checkHistory,
  compileCell,
  type Model,
  type Operation,
  partitionBy,
} from "../../checker/index.ts";
import type { CoverageCounter } from "../coverage.ts";
import type { EventQueue } from "../event-queue.ts";
import type { OperationRequest } from "../faults/decisions.ts";
import {
  checkWriteCommitted,
  type OperationFacts,
  type OperationTable,
  tookEffectAt,
} from "../invariants/client-rules.ts";
import type { GroundTruth } from "../invariants/ground-truth.ts";
import { RuleBroken } from "../violation.ts";
import type { OperationOutcome, PendingOperation, SimulatedClient } from "./client.ts";
import type { ClientAnswer } from "./client-messages.ts";

export type ClientOperation = Operation<OperationRequest, ClientAnswer>;

/** The checker's budget for one history. Most histories need a hundredth of it. */
const STEPS_MAX = 1_000_000;

/** The operations of all clients. */
export interface ClientHistory {
  readonly operations: readonly ClientOperation[];
  /** The values of writes that definitely failed. */
  readonly refused: readonly string[];
}

/**
 * Collects all operations. Each is checked against the ground truth when it returns, and the whole history against a
 * model at the end.
 */
export class History implements ClientHistory {
  readonly operations: ClientOperation[] = [];
  readonly refused: string[] = [];
  /** The ground truth about each operation. */
  readonly #factsByOperation = new Map<ClientOperation, OperationFacts>();
  readonly #queue: EventQueue;
  readonly #coverage: CoverageCounter;
  readonly #operationTable: OperationTable;
  readonly #truth: GroundTruth;

  constructor(world: {
    queue: EventQueue;
    coverage: CoverageCounter;
    operationTable: OperationTable;
    truth: GroundTruth;
  }) {
    this.#queue = world.queue;
    this.#coverage = world.coverage;
    this.#operationTable = world.operationTable;
    this.#truth = world.truth;
  }

  invoked({ number }: SimulatedClient, { seq }: PendingOperation): void {
    this.#coverage.increment("operations begun");
    this.#operationTable.begin(number, seq, this.#truth.committed.length);
  }

  returned(
    { number, name }: SimulatedClient,
    { seq, request, invokedAt }: PendingOperation,
    outcome: OperationOutcome,
  ): void {
    const facts = this.#operationTable.get(number, seq);
    if (outcome.type === "failed") {
      this.#coverage.increment("operations that failed for certain");
      facts.failed = true;
      if (request.value !== undefined) this.refused.push(request.value);
      return;
    }
    const returned = outcome.type === "answered" ? { at: this.#queue.now, output: outcome.answer } : undefined;
    const operation: ClientOperation = { process: name, input: request, invokedAt, returned };
    this.operations.push(operation);
    this.#factsByOperation.set(operation, facts);
    if (returned?.output.type === "value") facts.committedAt = returned.output.index;
    this.#coverage.increment(returned === undefined ? "operations of unknown outcome" : "operations answered");
    if (returned === undefined || request.kind === "get") return;
    checkWriteCommitted(this.#truth, facts, `${describeRequest(request)} of ${name}`);
  }

  /** Throws RuleBroken if the history is not linearizable. */
  check(): void {
    const decided = checkLinearizable(this.operations, (operation) => {
      const facts = this.#factsByOperation.get(operation);
      return facts && tookEffectAt(facts, operation.input.kind);
    });
    this.#coverage.increment(decided ? "histories linearizable" : "histories too hard to check");
  }
}

/** The sequential specification of the store, partitioned by key. */
const MODEL: Model<OperationRequest, ClientAnswer> = {
  name: "key-value",
  partition: (history) => partitionBy(history, { keyOf: ({ key }) => String(key), nameOf: (key) => `key ${key}` }),
  compile: (operations) => compileCell(operations.map(cellOperation), undefined),
  describe,
};

/**
 * Throws RuleBroken if a history is not linearizable. Returns false if the check ran out of steps. `logIndexOf` gives
 * the log index at which an operation took effect. It is only a hint, which the checker verifies.
 */
export function checkLinearizable(
  history: readonly ClientOperation[],
  logIndexOf: (operation: ClientOperation) => LogIndex | undefined = () => undefined,
): boolean {
  const result = checkHistory({ model: MODEL, history, stepsMax: STEPS_MAX, placeOf: logIndexOf });
  if (result.verdict === "not-linearizable") {
    const detail = result.violations.map(({ explanation }) => explanation).join("\n");
    throw new RuleBroken("linearizability", "L1 linearizable history", detail);
  }
  return result.verdict === "linearizable";
}

function cellOperation({ input, returned }: ClientOperation): CellOperation {
  const { kind, value = "", expected = "" } = input;
  const answer = returned?.output;
  switch (kind) {
    case "get":
      return answer?.type === "value" ? { kind: "read", seen: answer.value } : { kind: "read-any" };
    case "put":
      return { kind: "write", value };
    case "append":
      return { kind: "append", value };
    case "delete":
      // A delete that found nothing acts as a read.
      return answer?.type === "written" && answer.result === "refused"
        ? { kind: "read", seen: undefined }
        : { kind: "delete", absent: undefined };
    case "create":
    case "cas": {
      const swapped = answer?.type === "written" ? answer.result === "swapped" : "any";
      return { kind: "cas", from: kind === "create" ? undefined : expected, to: value, swapped };
    }
  }
}

function describe({ input, returned }: ClientOperation): string {
  const what = describeRequest(input);
  const answer = returned?.output;
  if (answer === undefined) return `${what} -> unknown`;
  if (answer.type === "value") return `${what} -> ${answer.value ?? "nothing"}`;
  return answer.type === "written" ? `${what} -> ${answer.result}` : `${what} -> refused`;
}

/** Formats an operation, for example as "cas(k1, a -> b)". */
export function describeRequest({ kind, key, value, expected }: OperationRequest): string {
  if (kind === "get" || kind === "delete") return `${kind}(k${key})`;
  return kind === "cas" ? `cas(k${key}, ${expected} -> ${value})` : `${kind}(k${key}, ${value})`;
}
