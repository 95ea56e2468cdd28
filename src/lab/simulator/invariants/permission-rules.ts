// The invariants of permissions: once a change is acknowledged, no member applies the old permission.
import type { Replica } from "../../../db/replica/index.ts";
import type { LogIndex } from "../../../raft/index.ts";
import type { ModelLog } from "../model/model-log.ts";
import { violated } from "./ground-truth.ts";

/** A permission change, with times in virtual ms. Without `answeredAt`, it may take effect at any later time. */
interface Change {
  readonly isAllowed: boolean;
  readonly askedAt: number;
  answeredAt: number | undefined;
}

/** The history of one user's permission for one key. */
export class Permissions {
  readonly #changes = new Set<Change>([{ isAllowed: false, askedAt: -1, answeredAt: -1 }]);

  /** Records a requested change. Call the returned function when the change is acknowledged or rejected. */
  beginChange(
    isAllowed: boolean,
    askedAt: number,
  ): (answer: { readonly now: number; readonly isDone: boolean }) => void {
    const change: Change = { isAllowed, askedAt, answeredAt: undefined };
    this.#changes.add(change);
    return ({ now, isDone }) => {
      if (isDone) change.answeredAt = now;
      else this.#changes.delete(change);
    };
  }

  /**
   * Checks the authorization of a write that was requested at `from` and completed at `to`. There must be a matching
   * permission change that was not definitely superseded before `from`. Throws RuleBroken.
   */
  checkWrite({
    isAllowed,
    from,
    to,
  }: {
    readonly isAllowed: boolean;
    readonly from: number;
    readonly to: number;
  }): void {
    const supersededBefore = Math.max(
      ...[...this.#changes].map((change) =>
        change.isAllowed !== isAllowed && (change.answeredAt ?? to) < from ? change.askedAt : Number.NEGATIVE_INFINITY,
      ),
    );
    const mayHold = [...this.#changes].some(
      (change) =>
        change.isAllowed === isAllowed && change.askedAt <= to && (change.answeredAt ?? to) >= supersededBefore,
    );
    if (mayHold) return;
    const what = isAllowed ? "applied after its permission was revoked" : "denied after its permission was granted";
    violated("a change of permissions counts everywhere", `a write requested at ${from} ms was ${what}`);
  }
}

/**
 * Checks that a restarted member recovers, from its own disk, every auth change that it had applied up to
 * `appliedBefore`. Throws RuleBroken.
 */
export function requirePermissionsKept(
  { id, replica }: { readonly id: string; readonly replica: Replica },
  { log, appliedBefore }: { readonly log: ModelLog; readonly appliedBefore: LogIndex },
): void {
  const recovered = replica.commitIndex;
  for (let index = appliedBefore; index > recovered; index--) {
    if (log.at(index).command?.type !== "auth") continue;
    const detail = `${id} had applied the auth change at index ${index}, but recovered only up to ${recovered}`;
    violated("a restart brings no permission back", detail);
  }
}
