// Lines for the merged log. The runner collects the output of all replicas, and adds the time and the id to each line.
import { node, voting } from "./state.ts";

let lastStatus = "";

/** Prints the role, the term and the leader, if one of them has changed. */
export function printChanges(): void {
  const status = `${node.role} in term ${voting.currentTerm}, leader ${voting.leader ?? "unknown"}`;
  if (status !== lastStatus) console.log(status);
  lastStatus = status;
}
