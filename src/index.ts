// The package's main entry point, which exports the client (docs/use/client.md).

export * from "./client/index.ts";
