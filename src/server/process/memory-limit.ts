// A member's memory budget, derived from the limits of its process. Beyond a limit, Node or the kernel kills the
// process, and does so again at every start.
//
// The member's base memory is subtracted from each limit first, and the rest is divided. In a container of 512 MiB:
//
//   128 MiB   program, caches, and V8's space for new objects
//   192 MiB   the store: keys may fill 60 % of it (db/replica/writes/quota.ts)
//   192 MiB   counted only by the container: uncollected garbage, the log, pending proposals, and the buffers
//             of clients
import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import {
  ADDRESS_PARTS,
  mapBytes,
  RESERVED_ADDRESS_BYTES,
  STORE_BYTES_MAX,
  softLimitBytes,
} from "../../db/adapters/index.ts";
import type { MemoryLimits } from "../../db/api/index.ts";
import { STORE_SHARE, type StoreTooLargeError } from "../../db/replica/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import type { ServerConfig } from "../config/server-config.ts";

const MIB = 1024 * 1024;
/** The heap of a member without keys: program, caches, requests and responses. */
const BASE_HEAP_BYTES = 64 * MIB;
/** The total memory of a member without keys. */
const BASE_BYTES = 128 * MIB;
/** `ulimit -d` also counts what Node reserves for code and for the stacks of threads. */
const RESERVED_DATA_BYTES = 832 * MIB;
/** The minimum store budget that every limit except the heap limit must allow. */
const STORE_BYTES_MIN = 32 * MIB;
/** The maximum of `bufferBytes` and `writeBytes`. */
const BUFFER_BYTES_MAX = 128 * MIB;
const RESPONSE_BYTES = { min: 16 * MIB, max: 128 * MIB };
/**
 * A store's file may be this many times as large as its rows: pages are partly filled, and old ones stay for their
 * readers.
 */
const FILE_FACTOR = 3;
/** V8 adds this share of the old space, for new objects, to a limit that it chose itself. */
const YOUNG = { share: 3 / 128, bytesMax: 96 * MIB };
/** New objects take three times the size of a semi-space. */
const SEMI_SPACES = 3;

/** The limits of a process, in bytes; infinite if there is none. */
export interface ProcessLimits {
  /** V8's old space. */
  readonly heap: number;
  /** The container's limit, or the machine's memory. */
  readonly memory: number;
  readonly data: number;
  readonly addressSpace: number;
}

/** How a member's memory is divided, in bytes. */
export interface MemoryBudget {
  /** SpaceLimits.memoryBytesMax. */
  readonly storeBytes: number;
  /**
   * ReplicaStorage.capacityBytes. It is above `storeBytes`, so that a member opens a store that is too full to accept
   * writes.
   */
  readonly capacityBytes: number;
  /** For the clients' buffers. */
  readonly bufferBytes: number;
  /**
   * For each of the pending proposals, the log, and the rows that aren't durable. Half of `bufferBytes` until that
   * reaches its maximum, because a value is copied at each of these stages.
   */
  readonly writeBytes: number;
}

/** A store of `storeBytes` needs `ownBytes + factor * storeBytes` of this limit. */
interface Rule {
  readonly limit: keyof ProcessLimits;
  readonly name: string;
  readonly ownBytes: number;
  readonly factor: number;
}

const HEAP_RULE: Rule = {
  limit: "heap",
  name: "Node's heap (NODE_OPTIONS=--max-old-space-size)",
  ownBytes: BASE_HEAP_BYTES,
  factor: 1,
};

/** These limit the memory outside the heap, too. */
const PROCESS_RULES: readonly Rule[] = [
  { limit: "memory", name: "the memory of the container or machine", ownBytes: BASE_BYTES, factor: 2 },
  {
    limit: "data",
    name: "the data size (ulimit -d, LimitDATA)",
    ownBytes: RESERVED_DATA_BYTES + BASE_BYTES,
    factor: 2,
  },
  {
    limit: "addressSpace",
    name: "the address space (ulimit -v, LimitAS)",
    ownBytes: RESERVED_ADDRESS_BYTES + ADDRESS_PARTS * BASE_BYTES,
    factor: ADDRESS_PARTS * 2,
  },
];

export function memoryBudget(limits = processLimits()): MemoryBudget {
  const storeBytesAllowedBy = ({ limit, ownBytes, factor }: Rule): number => (limits[limit] - ownBytes) / factor;
  const rules = [HEAP_RULE, ...PROCESS_RULES];
  const bufferBytes = Math.max(STORE_BYTES_MIN, Math.min(...PROCESS_RULES.map(storeBytesAllowedBy))) / 4;
  return {
    storeBytes: Math.floor(Math.max(MIB, Math.min(...rules.map(storeBytesAllowedBy)))),
    // While it opens a store, a member needs about half of its base memory, and makes little garbage.
    capacityBytes: Math.min(...rules.map(({ limit, ownBytes }) => limits[limit] - ownBytes / 2)),
    bufferBytes: Math.floor(Math.min(BUFFER_BYTES_MAX, bufferBytes)),
    writeBytes: Math.floor(Math.min(BUFFER_BYTES_MAX, bufferBytes / 2)),
  };
}

/** The budget for clients. Only very small members limit one response further, because a cut deletion loses values. */
export function clientMemoryLimits(
  { requestBytesMax }: Pick<ServerConfig, "requestBytesMax">,
  { bufferBytes, storeBytes } = memoryBudget(),
): MemoryLimits {
  const sharedBytes = Math.max(bufferBytes, 2 * requestBytesMax);
  const responseBytesMax = Math.max(RESPONSE_BYTES.min, Math.min(RESPONSE_BYTES.max, storeBytes));
  return { sharedBytes, bytesMax: 2 * sharedBytes, responseBytesMax };
}

/**
 * The configuration with a quota that fits into the store's memory map, and a warning if it had to be lowered. Throws
 * ServerConfigError if the process may use too little memory for a member.
 */
export function fitToLimits(
  config: ServerConfig,
  limits = processLimits(),
): { readonly config: ServerConfig; readonly warnings: readonly string[] } {
  const increases = [
    ...requiredIncreases(0, [HEAP_RULE], limits),
    ...requiredIncreases(STORE_BYTES_MIN, PROCESS_RULES, limits),
  ];
  if (increases.length > 0)
    throw new ServerConfigError(`too little memory for a member; raise ${increases.join(", and ")}`);
  const fileBytesMax = mapBytes(limits.addressSpace);
  const quotaBytes = Math.floor(fileBytesMax / FILE_FACTOR);
  if (fileBytesMax === STORE_BYTES_MAX || config.quotaBytes <= quotaBytes) return { config, warnings: [] };
  const neededBytes =
    RESERVED_ADDRESS_BYTES + ADDRESS_PARTS * Math.min(STORE_BYTES_MAX, FILE_FACTOR * config.quotaBytes);
  const warning = `--quota-backend-bytes is lowered to ${quotaBytes}, because the address space (ulimit -v, LimitAS) is limited; the configured quota needs ${Math.ceil(neededBytes / MIB)} MiB`;
  return { config: { ...config, quotaBytes }, warnings: [warning] };
}

/** Extends the error message with the limits that are needed to open the store and accept writes. */
export function explainTooLarge({ message, memoryBytes }: StoreTooLargeError, limits = processLimits()): string {
  const increases = requiredIncreases(memoryBytes / STORE_SHARE, [HEAP_RULE, ...PROCESS_RULES], limits);
  return `${message}; raise ${increases.join(", and ")}`;
}

/** The limits that are too low for a store of this size, each with the value that it needs. */
function requiredIncreases(storeBytes: number, rules: readonly Rule[], limits: ProcessLimits): readonly string[] {
  return rules.flatMap(({ limit, name, ownBytes, factor }) => {
    const neededBytes = ownBytes + factor * storeBytes;
    if (limits[limit] >= neededBytes) return [];
    return `${name} from ${Math.floor(limits[limit] / MIB)} to at least ${Math.ceil(neededBytes / MIB)} MiB`;
  });
}

export function processLimits(): ProcessLimits {
  const [data, addressSpace] = [softLimitBytes("data size"), softLimitBytes("address space")];
  // Node reports the lowest of these two and the container's limit; 0 if there is none.
  const constrained = process.constrainedMemory();
  const isContainerLimit = constrained > 0 && constrained < Math.min(data, addressSpace);
  const memory = isContainerLimit ? Math.min(totalmem(), constrained) : totalmem();
  return { heap: oldSpaceBytes(), memory, data, addressSpace };
}

/** The old space, for objects that stay alive. Node reports only its sum with the space for new ones. */
function oldSpaceBytes(): number {
  const { heap_size_limit: heapBytes } = getHeapStatistics();
  const semiBytes = spaceFlagBytes("semi");
  const defaultYoungBytes = Math.min(heapBytes - heapBytes / (1 + YOUNG.share), YOUNG.bytesMax);
  return spaceFlagBytes("old") ?? heapBytes - (semiBytes === undefined ? defaultYoungBytes : SEMI_SPACES * semiBytes);
}

/** --max-old-space-size or --max-semi-space-size, if Node was started with it and applies it. */
function spaceFlagBytes(space: "old" | "semi"): number | undefined {
  const options = [process.env["NODE_OPTIONS"] ?? "", ...process.execArgv].join(" ");
  if (space === "old" && /--max[-_]old[-_]space[-_]size[-_]percentage/.test(options)) return undefined;
  const mebibytes = [...options.matchAll(new RegExp(`--max[-_]${space}[-_]space[-_]size[= ](\\d+)`, "g"))].at(-1)?.[1];
  return mebibytes === undefined ? undefined : Number(mebibytes) * MIB;
}
