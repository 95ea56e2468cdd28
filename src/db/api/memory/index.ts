// The budget for the memory that a member holds for its clients. Start with client-memory.ts.
export { CallMemory, TINY_REQUEST_BYTES, tooManyRequestsError } from "./call-memory.ts";
export { ClientMemory, type MemoryLimits } from "./client-memory.ts";
export type { MemoryAccount } from "./memory-account.ts";
export type { MemoryReport } from "./stalled-clients.ts";
