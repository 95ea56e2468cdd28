// How much of the heap the store may use. Node crashes when the heap is full, and the member couldn't start again.
import { getHeapStatistics } from "node:v8";

const MIB = 1024 * 1024;
/** Memory of a member without keys: program, caches, requests and answers. */
const OWN_BYTES = 64 * MIB;
/** V8 adds this share of the old space, for new objects, to a limit that it chose itself. */
const YOUNG_SHARE = 3 / 64;
/** New objects take three times the size of a semi-space. */
const SEMI_SPACES = 3;

/** Bytes for the store: SpaceLimits.memoryBytesMax. */
export function storeMemoryBytesMax(): number {
  return Math.max(MIB, Math.floor(oldSpaceBytes() - OWN_BYTES));
}

/** The old space, for objects that stay alive. Node reports only its sum with the space for new ones. */
function oldSpaceBytes(): number {
  const { heap_size_limit: bothBytes } = getHeapStatistics();
  const semiBytes = givenBytes("semi");
  return (
    givenBytes("old") ?? (semiBytes === undefined ? bothBytes / (1 + YOUNG_SHARE) : bothBytes - SEMI_SPACES * semiBytes)
  );
}

/** --max-old-space-size or --max-semi-space-size, if Node was started with it. */
function givenBytes(space: "old" | "semi"): number | undefined {
  const options = [process.env["NODE_OPTIONS"] ?? "", ...process.execArgv].join(" ");
  const given = [...options.matchAll(new RegExp(`--max[-_]${space}[-_]space[-_]size[= ](\\d+)`, "g"))].at(-1)?.[1];
  return given === undefined ? undefined : Number(given) * MIB;
}
