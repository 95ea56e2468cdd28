// The share of the voters that a set of members makes up, in words.
import type { TraceMembership, TraceNodeId } from "../../trace/index.ts";

/** "3 of 5 votes". During joint consensus, both configurations are counted, because both need a majority. */
export function tallyText({ voters, outgoing = [] }: TraceMembership, ids: readonly TraceNodeId[], noun = ""): string {
  const share = (half: readonly TraceNodeId[]) => `${half.filter((id) => ids.includes(id)).length} of ${half.length}`;
  const current = `${share(voters)} ${noun}`.trimEnd();
  return outgoing.length === 0 ? current : `${current} in the new configuration and ${share(outgoing)} in the old one`;
}
