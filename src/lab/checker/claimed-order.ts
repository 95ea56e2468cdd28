// The shortcut for callers that know more than the clients, such as the simulator, which knows each operation's log
// index. A claimed order is verified in one pass. If it is legal, it proves the history linearizable; otherwise the
// search decides.
import type { Operation } from "./history.ts";
import { ILLEGAL, type Machine, type PlaceOf } from "./model.ts";
import type { PlacedOperation } from "./search/search.ts";

interface ClaimedOperation {
  readonly index: number;
  readonly position: number;
  readonly isRead: boolean;
  readonly invokedAt: number;
  readonly returnedAt: number;
}

/**
 * Returns the claimed order if the model allows it and it respects real time. `steps` counts the calls of the machine's
 * step function.
 */
export function verifyClaimedOrder<Input, Output>(
  operations: readonly Operation<Input, Output>[],
  { machine, placeOf }: { readonly machine: Machine; readonly placeOf: PlaceOf<Input, Output> },
): { readonly proven: readonly PlacedOperation[] | undefined; readonly steps: number } {
  const order: ClaimedOperation[] = [];
  for (const [index, operation] of operations.entries()) {
    const { invokedAt, returned } = operation;
    const position = placeOf(operation);
    if (position !== undefined) {
      order.push({ index, position, isRead: machine.isRead(index), invokedAt, returnedAt: returned?.at ?? Infinity });
    } else if ((returned?.at ?? Infinity) < Infinity) {
      return { proven: undefined, steps: 0 };
    }
  }
  order.sort((a, b) => a.position - b.position || Number(a.isRead) - Number(b.isRead) || a.invokedAt - b.invokedAt);
  const proven: PlacedOperation[] = [];
  let state = machine.initialState;
  let latestCall = Number.NEGATIVE_INFINITY;
  for (const [at, { index, invokedAt, returnedAt }] of order.entries()) {
    latestCall = Math.max(latestCall, invokedAt);
    state = machine.step(state, index);
    if (state === ILLEGAL || returnedAt < latestCall) return { proven: undefined, steps: at + 1 };
    proven.push({ operation: index, state });
  }
  return { proven, steps: order.length };
}
