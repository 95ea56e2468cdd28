// The database commands: key-value commands first, then administrative commands.
import type { CommandEntry } from "../command-entry.ts";
import { FAILED_EXPORT_LINE } from "./transfer/failed-export.ts";

export const DATABASE_COMMANDS: readonly CommandEntry[] = [
  {
    name: "get",
    summary: "read keys",
    load: async () => (await import("./commands/get.ts")).getCommand(),
  },
  {
    name: "put",
    summary: "write a key",
    load: async () => (await import("./commands/put.ts")).putCommand(),
  },
  {
    name: "del",
    summary: "delete keys",
    load: async () => (await import("./commands/del.ts")).delCommand(),
  },
  {
    name: "txn",
    summary: "run a transaction: compare, then read and write atomically",
    load: async () => (await import("./commands/txn.ts")).txnCommand(),
  },
  {
    name: "watch",
    summary: "print changes to keys as they happen",
    load: async () => (await import("./commands/watch.ts")).watchCommand(),
  },
  {
    name: "history",
    summary: "print the change history of a key",
    load: async () => (await import("./commands/history.ts")).historyCommand(),
  },
  {
    name: "export",
    summary: "export keys and values as JSON Lines",
    load: async () => (await import("./commands/export.ts")).exportCommand(),
    failureOutput: `\n${FAILED_EXPORT_LINE}`,
  },
  {
    name: "import",
    summary: "import keys and values from a file",
    load: async () => (await import("./commands/import.ts")).importCommand(),
  },
  {
    name: "lease",
    summary: "grant, renew, list and revoke leases",
    load: async () => (await import("./commands/lease.ts")).leaseCommand(),
  },
  {
    name: "lock",
    summary: "acquire a distributed lock, and optionally run a program",
    load: async () => (await import("./commands/lock.ts")).lockCommand(),
  },
  {
    name: "elect",
    summary: "take part in a leader election, or observe the leader",
    load: async () => (await import("./commands/elect.ts")).electCommand(),
  },
  {
    name: "compact",
    aliases: ["compaction"],
    summary: "discard history before a revision",
    load: async () => (await import("./commands/compact.ts")).compactCommand(),
  },
  {
    name: "member",
    summary: "list, add, remove, update and promote members",
    load: async () => (await import("./commands/member.ts")).memberCommand(),
  },
  {
    name: "user",
    summary: "manage users, their passwords and their roles",
    load: async () => (await import("./commands/user.ts")).userCommand(),
  },
  {
    name: "role",
    summary: "manage roles and their permissions",
    load: async () => (await import("./commands/role.ts")).roleCommand(),
  },
  {
    name: "auth",
    summary: "enable, disable and configure authentication",
    load: async () => (await import("./commands/auth.ts")).authCommand(),
  },
  {
    name: "endpoint",
    summary: "show the status, health or data hash of each member",
    load: async () => (await import("./commands/endpoint.ts")).endpointCommand(),
  },
  {
    name: "move-leader",
    summary: "transfer leadership to another member",
    load: async () => (await import("./commands/move-leader.ts")).moveLeaderCommand(),
  },
  {
    name: "snapshot",
    summary: "back up and restore the database",
    load: async () => (await import("./commands/snapshot.ts")).snapshotCommand(),
  },
  {
    name: "alarm",
    summary: "list and clear alarms",
    load: async () => (await import("./commands/alarm.ts")).alarmCommand(),
  },
  {
    name: "defrag",
    summary: "defragment the store to reclaim disk space",
    load: async () => (await import("./commands/defrag.ts")).defragCommand(),
  },
];
