// The host of this process's one member: Node's clock, the bcrypt threads, and the share of libuv's pool.
import { systemClock } from "../db/adapters/index.ts";
import { createApiHost } from "../db/api/index.ts";

export const processHost = createApiHost(systemClock);
