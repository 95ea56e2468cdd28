// A node's log lines for its operator: elections, and faults that only an operator can repair.
import type { NodeId, Term } from "./entry.ts";
import type { Raft } from "./raft.ts";
import type { Role } from "./state/node-state.ts";

/** The part of a node's state whose changes are logged. */
export interface RoleState {
  readonly role: Role;
  readonly term: Term;
  readonly leader: NodeId | undefined;
}

/** Logs the node's role, term and leader if they have changed. */
export function logRoleChange({ logger, node, voting }: Raft, before: RoleState): void {
  const { role } = node;
  const { currentTerm: term, leader } = voting;
  if (logger === undefined) return;
  const isUnchanged = role === before.role && term === before.term && leader === before.leader;
  if (isUnchanged) return;
  const descriptions = {
    follower: leader === undefined ? `knows no leader in term ${term}` : `follows ${leader} in term ${term}`,
    "pre-candidate": `starts a pre-vote for term ${term + 1}`,
    candidate: `is a candidate in term ${term}`,
    leader: `leads term ${term}`,
  };
  logger.info(`node ${node.id} ${descriptions[role]}`);
}

/** Logs a warning unless it equals the previous one, so that a lasting fault isn't logged with every heartbeat. */
export function warn(raft: Raft, line: string): void {
  if (raft.lastWarning === line) return;
  raft.lastWarning = line;
  raft.logger?.warn(`node ${raft.node.id}: ${line}`);
}
