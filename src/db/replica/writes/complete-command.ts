// Completes a client's command with the fields that the server chooses. They are written to the log, so that every
// member applies the command with the same values.
import { hasTtl, TXN_VISITS_MAX } from "../../mvcc/index.ts";
import type { MemberCommand } from "../commands/member-command.ts";

/** A placeholder for `timeMs`. The leader replaces it with the cluster time when it appends the command. */
const SET_BY_LEADER = 0;

/** Adds the server's limits: how many keys a transaction may visit, and the minimum TTL of a lease. */
export function withLimits(command: MemberCommand, leaseSecondsMin: number): MemberCommand {
  switch (command.type) {
    case "txn":
      return { visitsMax: TXN_VISITS_MAX, ...command }; // a limit that the command already has takes precedence
    case "lease-grant":
      return { ...command, ttlSeconds: Math.max(command.ttlSeconds, leaseSecondsMin) };
    default:
      return command;
  }
}

/** Adds a placeholder for the cluster time (leases/cluster-clock.ts) if the command sets or reads a deadline. */
export function withTimePlaceholder(command: MemberCommand): MemberCommand {
  switch (command.type) {
    case "put":
    case "txn":
      return hasTtl(command) ? { timeMs: SET_BY_LEADER, ...command } : command;
    case "increment":
      // Even an increment that sets no TTL reports the remaining TTL of its key.
      return { timeMs: SET_BY_LEADER, ...command };
    case "lease-revoke":
      // `barMs` forbids puts to grant this lease id again until a deadline (mvcc/barred-ids.ts).
      return command.barMs !== undefined ? { timeMs: SET_BY_LEADER, ...command } : command;
    default:
      return command;
  }
}
