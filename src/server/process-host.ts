// The process-wide resources that the API server uses: the system clock, the bcrypt threads, and libuv's thread pool.
import { createApiHost } from "../db/api/index.ts";
import { checkGarbage, collectingClock } from "./process/collect-buffers.ts";

export const processHost = createApiHost(collectingClock, { checkGarbage });
