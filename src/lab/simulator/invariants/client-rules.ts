// The clients' guarantees, checked against the ground truth as operations complete: durability, no phantoms, exactly
// once, fresh reads.
import type { LogIndex } from "../../../raft/index.ts";
import type { CoreCommand } from "../core/command.ts";
import type { WriteResult } from "../core/key-value-store.ts";
import type { OperationRequest } from "../faults/decisions.ts";
import { type GroundTruth, packKey, violated } from "./ground-truth.ts";

/** The ground truth about one client operation. */
export interface OperationFacts {
  /** The commit index when the operation was invoked. */
  readonly minReadIndex: LogIndex;
  /** The index of a write's first commit, or of the state that a read was served from. */
  committedAt?: LogIndex;
  /** The result at the first replica that applied the operation. */
  result?: WriteResult;
  /** The client got a definite failure. */
  failed?: boolean;
}

/**
 * Returns the index at which an operation took effect. Even a committed write yields undefined if it was superseded by
 * its client's next write, or if no state machine has applied it.
 */
export function tookEffectAt(
  { committedAt, result }: OperationFacts,
  kind: OperationRequest["kind"],
): LogIndex | undefined {
  return kind === "get" || result !== undefined ? committedAt : undefined;
}

/** The operations of all clients, by client and sequence number. */
export class OperationTable {
  readonly #facts = new Map<number, OperationFacts>();

  begin(client: number, seq: number, minReadIndex: LogIndex): void {
    this.#facts.set(packKey(client, seq), { minReadIndex });
  }
  get(client: number, seq: number): OperationFacts {
    const facts = this.#facts.get(packKey(client, seq));
    if (facts === undefined) violated("L3 no phantoms", `operation ${seq} of client ${client + 1} was never requested`);
    return facts;
  }
}

/**
 * Records the commit of an operation, and returns whether it is a duplicate. L3: an operation that definitely failed is
 * never committed.
 */
export function recordCommit(
  operationTable: OperationTable,
  { client, seq }: Pick<CoreCommand, "client" | "seq">,
  index: LogIndex,
): boolean {
  const facts = operationTable.get(client, seq);
  const isRepeated = facts.committedAt !== undefined;
  facts.committedAt ??= index;
  if (facts.failed === true) {
    violated(
      "L3 no phantoms",
      `operation ${seq} of client ${client + 1} was reported as failed, but committed at ${index}`,
    );
  }
  return isRepeated;
}

/**
 * L4: a duplicate gets the first result, at every replica. "old" is exempt: the client had moved on and never sees it.
 */
export function requireSameResult(
  operationTable: OperationTable,
  { command, result, id }: { command: CoreCommand; result: WriteResult; id: string },
): void {
  const { client, seq } = command;
  if (result === "old") return;
  const facts = operationTable.get(client, seq);
  facts.result ??= result;
  if (facts.result !== result) {
    violated(
      "L4 exactly once",
      `${id} returned ${result} for operation ${seq} of client ${client + 1}; the first result was ${facts.result}`,
    );
  }
}

/** L2: an acknowledged write is committed. */
export function checkWriteCommitted({ committed }: GroundTruth, { committedAt }: OperationFacts, what: string): void {
  if (committedAt === undefined || committedAt > committed.length) {
    violated("L2 acknowledged writes are committed", `${what} was acknowledged, but is not committed`);
  }
}

/** L5, §8: a read sees everything that was committed before its call. */
export function checkReadIsFresh(
  { minReadIndex }: OperationFacts,
  { id, what, index }: { id: string; what: string; index: LogIndex },
): void {
  if (index < minReadIndex) {
    violated(
      "L5 fresh reads",
      `${id} answered ${what} from its state at ${index}; ${minReadIndex} was committed before the read began`,
    );
  }
}
