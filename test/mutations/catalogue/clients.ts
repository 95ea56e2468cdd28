// Injected bugs in the client and the API, which only the `full` system runs. Bugs 319 and above resemble real
// bugs that Keelson once had.
import type { Patch, PlantedBug } from "../planted-bug.ts";

const REQUEST = "src/client/connection/request.ts";

function bug(
  facts: Pick<PlantedBug, "number" | "name" | "kind" | "does"> & { ceiling?: number },
  ...patches: readonly Patch[]
): PlantedBug {
  return { ceiling: 100, ...facts, system: "full", patches };
}

export const clientAndApiBugs: readonly PlantedBug[] = [
  bug(
    {
      number: 305,
      name: "unknown-write-called-failed",
      kind: "S",
      does: "The client reports a write of unknown outcome as not applied.",
    },
    { file: REQUEST, find: "if (isFinal) throw indeterminate ?? error;", replace: "if (isFinal) throw error;" },
  ),
  bug(
    {
      number: 306,
      name: "watch-resumes-too-early",
      kind: "S",
      does: "After a lost connection, a watch delivers its last revision again.",
    },
    {
      file: "src/client/watch/watch-messages.ts",
      find: "this.#next = delivered + 1n;",
      replace: "this.#next = delivered;",
    },
  ),
  bug(
    {
      number: 309,
      name: "expired-token-accepted",
      kind: "S",
      does: "A member accepts a token that has been idle for longer than its TTL.",
    },
    { file: "src/db/api/access/token-expiry.ts", find: "nowMs)) return false;", replace: "nowMs)) return true;" },
  ),
  bug(
    {
      number: 311,
      name: "watcher-outlives-permission",
      kind: "S",
      does: "A watcher receives events after its user has lost the permission to read them.",
      ceiling: 300,
    },
    {
      file: "src/db/api/services/watch/watch-session.ts",
      find: "member.onUsersChange(() => this.cancelUnauthorizedWatchers())",
      replace: "() => {}",
    },
  ),
  bug(
    {
      number: 312,
      name: "renewal-not-counted",
      kind: "L",
      does: "The client reports a lease as lost after its first TTL, although it has renewed it.",
    },
    { file: "src/client/lease.ts", find: "this.#expiry.extend(askedMs, Number(response.TTL) * 1000);", replace: ";" },
  ),
  bug(
    {
      number: 316,
      name: "empty-prefix-selects-nothing",
      kind: "L",
      does: "The empty prefix selects no key, instead of all.",
    },
    {
      file: "src/client/kv/key-value.ts",
      find: "return { key: OPEN_END, rangeEnd: OPEN_END };",
      replace: "return { key: OPEN_END, rangeEnd: NO_BYTES };",
    },
  ),
  bug(
    {
      number: 317,
      name: "empty-key-sent-as-start",
      kind: "L",
      does: "A from-key read of the empty key sends that key unchanged, which members reject.",
    },
    {
      file: "src/client/kv/key-value.ts",
      find: "if (begin.length === 0)",
      replace: "if (begin.length === 0 && prefix === true)",
    },
  ),
  bug(
    {
      number: 321,
      name: "lock-waits-for-data",
      kind: "L",
      does: "A key under a lock's name that ends in a number counts as a contender, whatever its lease.",
    },
    {
      file: "src/client/recipes/queue-keys.ts",
      find: "return isContenderSuffix(this.#suffix(key), lease);",
      replace: "return true;",
    },
  ),
  bug(
    { number: 323, name: "transport-sends-nothing", kind: "L", does: "The transport drops every message." },
    {
      file: "src/db/adapters/peers/tcp-transport.ts",
      find: "for (const message of messages) {",
      replace: "for (const message of []) {",
    },
  ),
  bug(
    {
      number: 324,
      name: "failed-release-not-retried",
      kind: "L",
      does: "The client does not retry a failed release, so the lock stays blocked for its TTL.",
    },
    { file: "src/client/lease.ts", find: "options.retriesInBackground && isWorthRetrying(error)", replace: "false" },
  ),
];
