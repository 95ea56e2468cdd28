// The package's main entry point. It exports the client (docs/use/client.md), and re-exports `keelson/checker` and
// `keelson/raft` as namespaces.

export * from "./client/index.ts";
export * as checker from "./lab/checker/index.ts";
export * as raft from "./raft/index.ts";
