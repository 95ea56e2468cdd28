// Injected bugs in the client and the API, which only the `full` system runs. Bugs 300 to 303, and 319 and above,
// resemble real bugs that Keelson once had.
import type { Patch, PlantedBug } from "../planted-bug.ts";

const REQUEST = "src/client/connection/request.ts";
const TRANSACTION = "src/client/recipes/transaction.ts";
const ONCE_MARK = "src/client/recipes/once-mark.ts";
const READS_DONT_WAIT: Patch = {
  file: TRANSACTION,
  find: "if (this.#revision === 0) this.#firstRead = read;",
  replace: "",
};

function bug(
  facts: Pick<PlantedBug, "number" | "name" | "kind" | "does"> & { ceiling?: number },
  ...patches: readonly Patch[]
): PlantedBug {
  return { ceiling: 100, ...facts, system: "full", patches };
}

export const clientAndApiBugs: readonly PlantedBug[] = [
  bug(
    {
      number: 300,
      name: "joining-member-is-open",
      kind: "S",
      does: "A joining member serves calls before it has received the users.",
    },
    { file: "src/db/member/replicated-member.ts", find: " || this.firstCatchUp?.isDone === false", replace: "" },
  ),
  bug(
    {
      number: 301,
      name: "hung-member-never-left",
      kind: "L",
      does: "The client never fails over from a member that responds to neither calls nor pings.",
    },
    {
      file: "src/client/grpc/liveness.ts",
      find: 'if (this.#outstanding === "nothing") return AT_REST;',
      replace: "return AT_REST;",
    },
    { file: REQUEST, find: "if (channel.unanswered.add(times)) return true;", replace: "return false;" },
  ),
  bug(
    {
      number: 302,
      name: "stream-limit-ignored",
      kind: "L",
      does: "The client opens more streams on a connection than the server allows.",
    },
    { file: "src/protocol/http2/client-connection.ts", find: "this.streamsMax = value;", replace: ";" },
  ),
  bug(
    {
      number: 303,
      name: "loss-reported-by-timer",
      kind: "S",
      does: "After a process pause, a lock holder keeps running until a timer reports that its lease was lost.",
    },
    {
      file: "src/client/lease-expiry.ts",
      find: "    checkBeforeReads(this.signal, () => this.#checkClocks());\n",
      replace: "",
    },
  ),
  bug(
    {
      number: 304,
      name: "unknown-write-retried",
      kind: "S",
      does: "The client sends a write again although it may have been applied.",
    },
    { file: REQUEST, find: "isUnsafeToRetry || ", replace: "" },
  ),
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
      number: 307,
      name: "transaction-checks-written-keys",
      kind: "S",
      does: "A transaction commits although a key that it only read has changed.",
    },
    {
      file: TRANSACTION,
      find: "of this.#reads.values()) txn.when",
      replace: "of this.#reads.values()) if (this.#writes.has(toMapKey(key))) txn.when",
    },
  ),
  bug(
    {
      number: 308,
      name: "fragments-dropped",
      kind: "S",
      does: "A watch delivers only the last fragment of a fragmented revision.",
      ceiling: 300,
    },
    {
      file: "src/client/watch/watch-messages.ts",
      find: "[...this.#fragments, ...response.events]",
      replace: "[...response.events]",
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
      number: 310,
      name: "defragment-for-every-user",
      kind: "S",
      does: "A user without the role root may defragment a member.",
    },
    {
      file: "src/db/api/methods.ts",
      find: 'defragment: {\n      auth: "root of this member"',
      replace: 'defragment: {\n      auth: "user"',
    },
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
      number: 313,
      name: "closed-lease-renewed",
      kind: "L",
      does: "The client renews a lease after the application has closed it.",
    },
    { file: "src/client/lease.ts", find: "    this.#end.abort(UNNEEDED);\n", replace: "" },
  ),
  bug(
    {
      number: 314,
      name: "promotion-ignored",
      kind: "L",
      does: "A member acknowledges the promotion of a learner, and doesn't propose it.",
    },
    {
      file: "src/db/api/services/cluster-service.ts",
      find: "await member.cluster.promote(ID, principal);",
      replace: ";",
    },
  ),
  bug(
    {
      number: 315,
      name: "unlock-keeps-the-key",
      kind: "L",
      does: "The Lock service acknowledges an unlock, and deletes another key.",
    },
    {
      file: "src/db/api/services/lock-service.ts",
      find: "request: { key } }",
      replace: "request: { key: key.subarray(1) } }",
    },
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
      number: 318,
      name: "stream-window-not-returned",
      kind: "L",
      does: "A receiver never sends WINDOW_UPDATE for a stream, so a long response stalls.",
      ceiling: 300,
    },
    {
      file: "src/protocol/http2/stream.ts",
      find: "this.port.windowUpdate(this.id, this.windowBytes - this.receiveWindow);",
      replace: ";",
    },
  ),
  bug(
    {
      number: 319,
      name: "overlapping-reads-mix-revisions",
      kind: "S",
      does: "Reads that begin before a transaction's first response each see the newest revision.",
    },
    READS_DONT_WAIT,
  ),
  bug(
    {
      number: 320,
      name: "overlapping-reads-lose-update",
      kind: "S",
      does: "Overlapping reads of one key see different revisions, and the commit checks only the last.",
    },
    READS_DONT_WAIT,
    { file: TRANSACTION, find: "this.#pending.get(name) ?? ", replace: "" },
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
    {
      number: 322,
      name: "cancelled-job-not-recorded",
      kind: "S",
      does: "A job that finishes after its call was cancelled isn't recorded, so it runs again.",
    },
    { file: ONCE_MARK, find: "signal, client.connection.requestTimeoutMs", replace: "signal, 0" },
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
