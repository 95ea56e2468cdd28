// Injected bugs in the client's list, update, TTL and live map guarantees.
import type { Patch, PlantedBug } from "../planted-bug.ts";

const PAGES = "src/client/recipes/read-prefix.ts";

function bug(number: number, name: string, does: string, patch: Patch): PlantedBug {
  return { system: "full", number, name, does, patches: [patch], kind: "S", ceiling: 1000 };
}

export const guaranteeBugs: readonly PlantedBug[] = [
  bug(740, "later-pages-are-current", "a list reads each page at the current revision", {
    file: PAGES,
    find: "{ rangeEnd, limit, revision, signal }",
    replace: "{ rangeEnd, limit, signal }",
  }),
  bug(741, "page-skips-next-key", "a page doesn't begin at the very next key", {
    file: "src/client/recipes/page-ranges.ts",
    find: "Uint8Array.of(0)",
    replace: "Uint8Array.of(1)",
  }),
  bug(742, "update-drops-lease", "an update without a TTL makes its key permanent", {
    file: "src/client/recipes/update.ts",
    find: "op.put(key, value, { lease: keptLease })",
    replace: "op.put(key, value)",
  }),
  bug(743, "ttl-rounded-to-nearest", "a key's TTL of 1.2 s becomes 1 s", {
    file: "src/client/expiring-put.ts",
    find: "return Math.ceil(Number(ttlSeconds));",
    replace: "return Math.max(1, Math.round(Number(ttlSeconds)));",
  }),
  bug(746, "live-map-synced-early", "syncLive resolves before the map has reached the cluster's revision", {
    file: "src/client/recipes/live.ts",
    find: "(canUseWatch() && this.#confirmedRevision >= header.revision)",
    replace: "canUseWatch()",
  }),
];
