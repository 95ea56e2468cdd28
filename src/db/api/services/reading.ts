// Reads from the store that may take long.
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Steps } from "../../../base/index.ts";
import type { Refused, Store } from "../../mvcc/index.ts";
import type { Member } from "../member.ts";
import type { Call } from "../service.ts";
import { inTurns } from "../scheduler.ts";

/**
 * Reads the member's store in steps, and starts again if a snapshot from the leader has replaced the store. A small read is answered
 * immediately.
 */
export function reading<Answer extends object>(
  member: Member,
  read: (store: Store) => Steps<Answer | Refused>,
  call: Pick<Call, "onCancel">,
): Promise<Answer | Refused> | Answer | Refused {
  if (member.watchable.store.isReplaced) return wholeStore(member).then(() => reading(member, read, call));
  const answer = inTurns(read(member.watchable.store), call);
  if (!(answer instanceof Promise)) return answer;
  return answer.then((late) =>
    "refused" in late && late.refused === "store-replaced" ? reading(member, read, call) : late,
  );
}

/** The member's store when no command is being applied, no large commit written and no snapshot installed: for reads of the rows themselves. */
export async function wholeStore({ watchable }: Member): Promise<Store> {
  while (watchable.store.isApplying || watchable.store.isCommitting || watchable.store.isReplaced) await nextTurn();
  return watchable.store;
}
