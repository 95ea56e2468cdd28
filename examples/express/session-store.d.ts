// Types for session-store.js. They require the package @types/express-session.
import type { Store } from "express-session";
import type { Client } from "keelson";

export interface SessionStoreOptions {
  /** The key prefix. Default: "sessions/". */
  readonly prefix?: string | undefined;
  /** How long an unused session lasts if its cookie has no `maxAge`. Default: one day. */
  readonly idleSeconds?: number | undefined;
}

/** Creates a store for express-session. */
export function sessionStore(client: Client, options?: SessionStoreOptions): Store & Required<Pick<Store, "touch">>;
