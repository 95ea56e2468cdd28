// The mutex model. A held lock can't be acquired, and a free one can't be released. With owners, only the holder can
// release it.

import type { Operation } from "../history.ts";
import type { Model } from "../model.ts";
import { compileCell } from "./cell.ts";
import { type CellValue, describeValue } from "./cell-value.ts";

/** An operation on a mutex. `owner` defaults to the process, and matters only where owners are checked. */
export interface MutexInput {
  readonly kind: "acquire" | "release";
  readonly owner?: CellValue;
}

const FREE = "free";
const HELD = "held";

/** A mutex that is initially free. Operations have no output: an operation that returned has succeeded. */
export function mutexModel({ hasOwner = false }: { readonly hasOwner?: boolean } = {}): Model<MutexInput, undefined> {
  return {
    name: hasOwner ? "owner-aware-mutex" : "mutex",
    partition: (history) => [{ name: "", operations: history }],
    compile: (operations) =>
      compileCell(
        operations.map(({ process, input, returned }) => {
          const held = hasOwner ? ["held by", input.owner ?? process] : HELD;
          const [from, to] = input.kind === "acquire" ? [FREE, held] : [held, FREE];
          return { kind: "cas", from, to, swapped: returned === undefined ? "any" : true };
        }),
        FREE,
      ),
    describe: ({ input, returned }: Operation<MutexInput, undefined>) =>
      `${input.kind}(${input.owner === undefined ? "" : describeValue(input.owner)})${returned === undefined ? " -> unknown" : ""}`,
  };
}
