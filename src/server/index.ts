// A member as a process: configuration, ports, files, and the services over a replica.
export { ETCD_VERSION } from "../api/index.ts";
export { ServerConfigError } from "./config/config-error.ts";
export { flagsHelp } from "./config/help.ts";
export { type LoadedConfig, loadConfig, type ServerConfig } from "./config/server-config.ts";
export type { ServerNews } from "./member-server.ts";
export { type OfflineBackup, withOfflineBackup } from "./offline-backup.ts";
export { isLoopback, unreachableUrls } from "./reachability.ts";
export { type Restored, restoreSnapshot } from "./restore.ts";
export { runServer } from "./run-server.ts";
