// The process-wide resources that the API server uses: the system clock, the bcrypt threads, and libuv's thread pool.
import { systemClock } from "../db/adapters/index.ts";
import { createApiHost } from "../db/api/index.ts";

export const processHost = createApiHost(systemClock);
