// File system helpers: free space, and the ownership of new files.
export { freeBytes, requireFreeBytes } from "./free-space.ts";
export { inheritOwner, inheritOwnerNow } from "./owner.ts";
