// Creates a connection from a command's flags.
import { type ConnectionOptions, type Credentials, TlsOptionsError } from "../../client/index.ts";
import { ClusterConnection } from "../../client/internal/index.ts";
import { connectToMember, EMBEDDED_ENDPOINT } from "../../embedded/run/index.ts";
import { flagError, type TlsFlags, tlsFor } from "./tls-flags.ts";

/** Times in milliseconds. */
export interface ConnectionFlags extends TlsFlags {
  readonly dialTimeout: number;
  readonly commandTimeout: number;
  /** The data directory of the embedded member that EMBEDDED_ENDPOINT refers to. */
  readonly dataDir?: string;
  readonly credentials?: Credentials | undefined;
}

/** Throws ConfigError if the flags name certificates that cannot be used. */
export function connectTo(endpoints: readonly string[], flags: ConnectionFlags): ClusterConnection {
  try {
    return new ClusterConnection(connectionOptions(endpoints, flags));
  } catch (error) {
    throw error instanceof TlsOptionsError ? flagError(error) : error;
  }
}

/** Converts the flags to the options of a Connection or a Client. */
export function connectionOptions(endpoints: readonly string[], flags: ConnectionFlags): ConnectionOptions {
  const { dataDir } = flags;
  const isEmbedded = dataDir !== undefined && endpoints.includes(EMBEDDED_ENDPOINT);
  return {
    endpoints,
    ...(isEmbedded ? { dialer: () => connectToMember(dataDir, "client") } : tlsFor(endpoints, flags)),
    dialTimeoutMs: flags.dialTimeout,
    requestTimeoutMs: flags.commandTimeout,
    credentials: flags.credentials,
  };
}
