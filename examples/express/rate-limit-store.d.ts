// Types for rate-limit-store.js.
import type { Store } from "express-rate-limit";
import type { Client } from "keelson";

/** Creates a store for express-rate-limit. Give each limiter its own store and `prefix` (default: "hits/"). */
export function rateLimitStore(client: Client, options?: { readonly prefix?: string | undefined }): Store;
