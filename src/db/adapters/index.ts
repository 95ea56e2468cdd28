// The ports on Node.
export { ADDRESS_PARTS, mapBytes, RESERVED_ADDRESS_BYTES, STORE_BYTES_MAX, softLimitBytes } from "./address-space.ts";
export { fullnessOf } from "./directories.ts";
export { type DirectoryLock, isLockFile, lockDirectory, lockDirectoryForReading } from "./directory-lock.ts";
export { DiskShell } from "./disk-shell.ts";
export { EngineDirectory } from "./engine-directory.ts";
export { LmdbEngine, type LmdbEngineOptions } from "./lmdb-engine.ts";
export type { EngineSizes } from "./lmdb-file.ts";
export { NodeDisk } from "./node-disk.ts";
export { ClusterSecret, freshBytes, SECRET_CHARS_MIN } from "./peers/cluster-secret.ts";
export type { Refusal } from "./peers/hello.ts";
export { dismissCaller } from "./peers/incoming-connection.ts";
export { type Address, addressOf, ListenError, type PeerSockets, TCP_OPTIONS, TCP_SOCKETS } from "./peers/sockets.ts";
export type { PeerStatistics } from "./peers/statistics.ts";
export { monotonicMs, systemClock } from "./system-clock.ts";
export { TcpTransport, type TransportOptions } from "./tcp-transport.ts";
