// keelson: the package's main entry. The client of the database (docs/client.md), and the parts that have entries of their own.

export * from "./client/index.ts";
export * as checker from "./lab/checker/index.ts";
export * as raft from "./raft/index.ts";
