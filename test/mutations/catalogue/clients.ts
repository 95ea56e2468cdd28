// Bugs of the client and the API, which only the system `full` runs. Those up to 303 resemble faults that Keelson had.
import type { Patch, PlantedBug } from "../planted-bug.ts";

const REQUEST = "src/client/connection/request.ts";

function bug(facts: Pick<PlantedBug, "number" | "name" | "kind" | "does">, ...patches: readonly Patch[]): PlantedBug {
  return { ...facts, system: "full", ceiling: 100, patches };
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
      does: "The client stays with a member that answers neither calls nor pings.",
    },
    {
      file: "src/client/grpc/liveness.ts",
      find: 'if (this.#debt === "nothing") return AT_REST;',
      replace: "return AT_REST;",
    },
    { file: REQUEST, find: "return channel.unanswered.add(times) ||", replace: "return false &&" },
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
      does: "After a pause of its process, a holder runs on until a timer reports the loss of its lease.",
    },
    {
      file: "src/client/lease-expiry.ts",
      find: "      this.#checkClocks();\n      return Reflect",
      replace: "      return Reflect",
    },
  ),
  bug(
    {
      number: 304,
      name: "unknown-write-retried",
      kind: "S",
      does: "The client sends a write again although it may have been applied.",
    },
    { file: REQUEST, find: '(meaning === "unknown" && kind === "write") || ', replace: "" },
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
      file: "src/client/recipes/transaction.ts",
      find: "of this.#reads.values()) txn.when",
      replace: "of this.#reads.values()) if (this.#writes.has(toMapKey(key))) txn.when",
    },
  ),
];
