// The model of multi-key transactions. Keys can be checked independently only if no transactions connect them.

import { unreachable } from "../../../base/index.ts";
import type { Operation } from "../history.ts";
import { type Model, type Part, partitionBy } from "../model.ts";
import { type CellValue, describeValue } from "./cell-value.ts";
import { StoreMachine } from "./store-machine.ts";
import type { TransactionInput, TransactionOutput, TransactionStep } from "./transaction.ts";

/** A store in which every key starts at `initial`, null by default. Reads treat an empty list and null as equal. */
export function transactionsModel({
  initial = null,
}: {
  readonly initial?: CellValue;
} = {}): Model<TransactionInput, TransactionOutput> {
  return {
    name: "transactions",
    partition,
    compile: (operations) => new StoreMachine(operations, initial),
    describe,
  };
}

type Transaction = Operation<TransactionInput, TransactionOutput>;

/**
 * Splits a history into groups of keys that no transaction joins. Drops transactions of unknown outcome whose writes
 * were never seen, which doesn't change the verdict.
 */
function partition(history: readonly Transaction[]): readonly Part<TransactionInput, TransactionOutput>[] {
  const needed = history.filter(isNeededIn(history));
  const groups = new KeyGroups();
  for (const { input } of needed) groups.join(input.steps.map(({ key }) => nameOf(key)));
  const names = groups.names();
  const parts = partitionBy(needed, {
    keyOf: ({ steps }) => groups.groupOf(nameOf(steps[0]?.key)),
    nameOf: (group) => names.get(group) ?? "no key",
  });
  return parts.length === 1 ? parts.map((part) => ({ ...part, name: "" })) : parts;
}

/** Selects the transactions that returned, or wrote a value that another one saw or expected. */
function isNeededIn(history: readonly Transaction[]): (transaction: Transaction) => boolean {
  const seen = new Map<string, Set<CellValue>>();
  const recordSeen = (key: CellValue, value: CellValue): void => {
    const name = nameOf(key);
    const ofKey = seen.get(name) ?? new Set();
    seen.set(name, ofKey);
    if (!Array.isArray(value)) ofKey.add(value);
    else for (const element of value) ofKey.add(element);
  };
  /** Any write to these keys may be the reason for a failed comparison. */
  const refusingKeys = new Set<string>();
  for (const { input, returned } of history) {
    input.steps.forEach((step, index) => {
      if (step.kind === "read" && returned !== undefined) recordSeen(step.key, returned.output[index]);
      if (step.kind === "cas") recordSeen(step.key, step.from);
      if (step.kind === "cas" && step.isRefused) refusingKeys.add(nameOf(step.key));
    });
  }
  const isSeen = (step: TransactionStep): boolean => {
    if (step.kind === "read") return false;
    if (refusingKeys.has(nameOf(step.key))) return true;
    const value = step.kind === "cas" ? step.to : step.value;
    // `seen` holds only list elements, so conservatively treat a whole list or null as observed.
    return Array.isArray(value) || value === null || seen.get(nameOf(step.key))?.has(value) === true;
  };
  return ({ input, returned }) => returned !== undefined || input.steps.some(isSeen);
}

/** A union-find structure over keys that transactions connect. Each group is identified by one of its keys. */
class KeyGroups {
  readonly #parents = new Map<string, string>();

  join(keys: readonly string[]): void {
    const [first = ""] = keys;
    for (const key of keys) this.#parents.set(this.groupOf(key), this.groupOf(first));
  }

  groupOf(key: string): string {
    let group = key;
    for (
      let parent = this.#parents.get(group);
      parent !== undefined && parent !== group;
      parent = this.#parents.get(group)
    ) {
      // Path splitting keeps the trees shallow.
      this.#parents.set(group, this.#parents.get(parent) ?? parent);
      group = parent;
    }
    return group;
  }

  /** Returns a label for each group that lists its keys. */
  names(): ReadonlyMap<string, string> {
    const groups = new Map<string, string[]>();
    for (const key of this.#parents.keys()) {
      const group = this.groupOf(key);
      const keys = groups.get(group);
      if (keys === undefined) groups.set(group, [key]);
      else keys.push(key);
    }
    return new Map(Array.from(groups, ([group, keys]) => [group, describeKeys(keys)]));
  }
}

/** The maximum number of keys in the name of a part. */
const LISTED_KEYS_MAX = 5;

function describeKeys(keys: readonly string[]): string {
  const shown = keys.slice(0, LISTED_KEYS_MAX).map((key) => describeValue(JSON.parse(key) as CellValue));
  const more = keys.length > LISTED_KEYS_MAX ? ` and ${keys.length - LISTED_KEYS_MAX} more` : "";
  return `${keys.length === 1 ? "key" : "keys"} ${shown.join(", ")}${more}`;
}

function nameOf(value: CellValue): string {
  return JSON.stringify(value ?? null);
}

function describe({ input, returned }: Transaction): string {
  const steps = input.steps.map((step, index) => describeStep(step, returned?.output[index]));
  return `txn(${steps.join(", ")})${returned === undefined ? " -> unknown" : ""}`;
}

function describeStep(step: TransactionStep, seen: CellValue): string {
  const key = describeValue(step.key);
  switch (step.kind) {
    case "read":
      return `read ${key}${seen === undefined ? "" : ` -> ${describeValue(seen)}`}`;
    case "write":
      return `write ${key} ${describeValue(step.value)}`;
    case "append":
      return `append ${key} ${describeValue(step.value)}`;
    case "cas":
      return `cas ${key} ${describeValue(step.from)} ${describeValue(step.to)}${step.isRefused ? " -> false" : ""}`;
    default:
      return unreachable(step);
  }
}
