// A connection made from a command's flags.
import { Connection, type Credentials, TlsOptionsError } from "../../client/index.ts";
import { flagError, type TlsFlags, tlsFor } from "./tls-flags.ts";

/** Times in milliseconds. */
export interface ConnectionFlags extends TlsFlags {
  readonly dialTimeout: number;
  readonly commandTimeout: number;
  readonly credentials?: Credentials | undefined;
}

/** Throws ConfigError if the flags name certificates that cannot be used. */
export function connectTo(endpoints: readonly string[], flags: ConnectionFlags): Connection {
  try {
    return new Connection({
      endpoints,
      ...tlsFor(endpoints, flags),
      dialTimeoutMs: flags.dialTimeout,
      requestTimeoutMs: flags.commandTimeout,
      credentials: flags.credentials,
    });
  } catch (error) {
    throw error instanceof TlsOptionsError ? flagError(error) : error;
  }
}
