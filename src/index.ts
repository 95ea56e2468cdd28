// The package's main entry: the client (docs/use/client.md), and the parts that also have entries of their own.

export * from "./client/index.ts";
export * as checker from "./lab/checker/index.ts";
export * as raft from "./raft/index.ts";
