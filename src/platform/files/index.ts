// File system helpers: free space, and the ownership of new files.
export {
  freeBytes,
  freeSpace,
  noSpaceError,
  requireFreeBytes,
  type SpaceShortage,
  totalBytes,
  usableBytes,
} from "./free-space.ts";
export { inheritOwner, inheritOwnerSync } from "./owner.ts";
