// The list of database commands: those on keys first, then those for operators.
import type { CommandEntry } from "../command-entry.ts";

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
    summary: "print what has happened to a key",
    load: async () => (await import("./commands/history.ts")).historyCommand(),
  },
  {
    name: "export",
    summary: "print keys and values as JSON Lines",
    load: async () => (await import("./commands/export.ts")).exportCommand(),
  },
  {
    name: "import",
    summary: "write the keys of an exported file",
    load: async () => (await import("./commands/import.ts")).importCommand(),
  },
  {
    name: "lease",
    summary: "grant, renew, list and revoke leases",
    load: async () => (await import("./commands/lease.ts")).leaseCommand(),
  },
  {
    name: "lock",
    summary: "hold a lock, optionally while a program runs",
    load: async () => (await import("./commands/lock.ts")).lockCommand(),
  },
  {
    name: "elect",
    summary: "campaign in an election, or observe its leader",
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
    summary: "manage users: passwords and roles",
    load: async () => (await import("./commands/user.ts")).userCommand(),
  },
  {
    name: "role",
    summary: "manage roles: permissions for keys",
    load: async () => (await import("./commands/role.ts")).roleCommand(),
  },
  {
    name: "auth",
    summary: "turn authentication on and off",
    load: async () => (await import("./commands/auth.ts")).authCommand(),
  },
  {
    name: "endpoint",
    summary: "show status, health and data hash of each member",
    load: async () => (await import("./commands/endpoint.ts")).endpointCommand(),
  },
  {
    name: "move-leader",
    summary: "transfer leadership to another member",
    load: async () => (await import("./commands/move-leader.ts")).moveLeaderCommand(),
  },
  {
    name: "snapshot",
    summary: "save and restore a member's store",
    load: async () => (await import("./commands/snapshot.ts")).snapshotCommand(),
  },
  {
    name: "alarm",
    summary: "list and disarm alarms",
    load: async () => (await import("./commands/alarm.ts")).alarmCommand(),
  },
  {
    name: "defrag",
    summary: "release unused disk space",
    load: async () => (await import("./commands/defrag.ts")).defragCommand(),
  },
];
