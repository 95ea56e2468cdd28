// Extends a model of a single object to a store with one object per key. Each key is checked independently.

import type { Operation } from "../history.ts";
import type { Model, Part } from "../model.ts";
import { type CellValue, describeValue } from "./cell-value.ts";

/** An operation on the object of one key. */
export interface KeyedInput<Input> {
  readonly key: CellValue;
  readonly input: Input;
}

/** The model of a store that holds one object of `model` for each key. */
export function byKey<Input, Output>(model: Model<Input, Output>): Model<KeyedInput<Input>, Output> {
  return {
    name: model.name,
    partition: (history) =>
      [...Map.groupBy(history, ({ input }) => JSON.stringify(input.key)).values()].flatMap((operations) =>
        partsWithin({ name: `key ${describeValue(operations[0]?.input.key)}`, operations }, model),
      ),
    compile: (operations) => model.compile(operations.map(withoutKey)),
    suggest: (operations) => {
      const plain = new Map(operations.map((operation) => [operation, withoutKey(operation)]));
      const placeOf = model.suggest?.([...plain.values()]);
      return placeOf && ((operation) => placeOf(plain.get(operation) ?? withoutKey(operation)));
    },
    describe: (operation) => `${describeValue(operation.input.key)}: ${model.describe(withoutKey(operation))}`,
  };
}

/** Splits the operations on one key further, using the inner model's partitioning. */
function partsWithin<Input, Output>(
  { name, operations }: Part<KeyedInput<Input>, Output>,
  model: Model<Input, Output>,
): readonly Part<KeyedInput<Input>, Output>[] {
  const keyed = new Map(operations.map((operation) => [withoutKey(operation), operation]));
  return model.partition([...keyed.keys()]).map((part) => ({
    name: part.name === "" ? name : `${name}, ${part.name}`,
    operations: part.operations.flatMap((operation) => keyed.get(operation) ?? []),
  }));
}

function withoutKey<Input, Output>(operation: Operation<KeyedInput<Input>, Output>): Operation<Input, Output> {
  return { ...operation, input: operation.input.input };
}
