// Checks that a server gives up its data directory only for a cause that the simulator knows.
//
// The other checkers count a marked or quarantined directory as a lost disk. Without these checks, a server that
// discarded healthy data on a majority would pass, under the exclusion for wiped disks.
import { idText } from "../../db/member/index.ts";
import { DATA_LAYOUT } from "../engine/index.ts";
import { RuleBroken } from "../simulator/index.ts";
import type { ClusterHistory } from "./cluster-history.ts";
import type { InjectedFault, StoredIdentity } from "./directory.ts";
import type { JoinMachine } from "./machine.ts";

/**
 * Checks the marks in the identity file that keep a member from voting. JoinJudge checks the marks for a removal and
 * for a diverged log.
 */
export function requireCauseOfMarks({ name, directory: { identity } }: JoinMachine): void {
  if (identity === undefined) return;
  const { unfit, moveId, isCopy } = identity.marks;
  const requireFault = (fault: InjectedFault, mark: string): void => {
    if (!identity.injectedFaults.has(fault)) throwViolation(`${name} wrongly marks its data as ${mark}`);
  };
  if (unfit === "rolled-back") requireFault("rolled back", "rolled back");
  if (unfit === "corrupt") requireFault("CORRUPT alarm", "corrupt");
  if (moveId !== undefined) requireFault("moved", "moved");
  // A checked machine is always the one that its peer URL leads to.
  if (isCopy) throwViolation(`${name} wrongly marks its data as a copy`);
}

/** Checks a machine's request to replace the member in its own directory. */
export function requireCauseOfReplacement({ name, directory }: JoinMachine, cluster: ClusterHistory): void {
  const { identity } = directory;
  if (identity?.injectedFaults.size === 0 && cluster.isMember(identity.memberId))
    throwViolation(`${name} asks to replace ${describe(identity)}, whose data is intact`);
}

/** Checks that the identity file is deleted or quarantined only after the cluster has removed its member. */
export function requireCauseOfDeletion({ name, directory }: JoinMachine, cluster: ClusterHistory): void {
  const { identity, files } = directory;
  if (identity !== undefined && !files.exists(DATA_LAYOUT.identity) && cluster.isMember(identity.memberId))
    throwViolation(`${name} discards the data of ${describe(identity)}, which is still a member`);
}

function describe({ memberId }: StoredIdentity): string {
  return `member ${idText(memberId)}`;
}

function throwViolation(detail: string): never {
  throw new RuleBroken("ghost", "data is discarded only for a cause", detail);
}
