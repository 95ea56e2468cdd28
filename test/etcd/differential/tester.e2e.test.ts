// Tests the differential tester itself: it must find no difference between two etcd servers, and must detect every
// injected bug.
import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdVersion, skipWithout } from "../../support/system-programs.ts";
import type { AnyMessage } from "../../support/wire/messages.ts";
import { compareAll, runCampaign, seedsFrom, withPair } from "./campaign.ts";
import { type Operation, randomSequence } from "./operations.ts";
import { printed, shrink } from "./shrink.ts";
import type { Tamper } from "./side.ts";
import { BEFORE_UNCHECKED, UNCHECKED } from "./unchecked.ts";
import { runUserSequence } from "./user-run.ts";

const skip = skipWithout("etcd");

test("the differential tester finds no differences between two etcd servers", { skip }, async (t) => {
  const result = await runCampaign({
    left: "etcd",
    right: "etcd",
    seeds: seedsFrom(Number(process.env["KEELSON_SEED"] ?? 1), 10),
  });
  t.diagnostic(result.summary);
  assert.equal(result.reports.length, 0, result.reports.join("\n"));
});

const skipNewer = skip || (etcdVersion().startsWith("3.4.") ? false : "only etcd 3.4 carries these requests out");

test("the differential tester detects the missing authorization checks of etcd 3.4.23", {
  skip: skipNewer,
}, async () => {
  await withPair({ left: "etcd", right: "etcd" }, async (pair) => {
    for (const { name, why, operation, refusal } of UNCHECKED) {
      const { difference } = await runUserSequence(pair, [...BEFORE_UNCHECKED, operation]);
      assert.equal(difference?.at, BEFORE_UNCHECKED.length, `${name} (${why})`);
      assert.equal(difference?.left["failure"], refusal, name);
    }
  });
});

const without = (message: AnyMessage, field: string): AnyMessage => {
  const { [field]: _, ...rest } = message;
  return rest;
};
const list = (message: AnyMessage, field: string): readonly AnyMessage[] =>
  (message[field] ?? []) as readonly AnyMessage[];

/** Injected bugs, each of which corrupts one part of a server's responses. */
const INJECTED_BUGS: Readonly<Record<string, Tamper>> = {
  "a truncated Range response omits the more flag": (what, message) =>
    what === "Range" ? without(message, "more") : message,
  "DeleteRange omits prev_kvs if it deletes several keys": (what, message) =>
    what === "DeleteRange" && list(message, "prev_kvs").length > 1 ? without(message, "prev_kvs") : message,
  "the response of a nested transaction lacks its header": (what, message) => {
    if (what !== "Txn") return message;
    const responses = list(message, "responses").map((response) =>
      "response_txn" in response
        ? { response_txn: without(response["response_txn"] as AnyMessage, "header") }
        : response,
    );
    return { ...message, responses };
  },
  "put events omit prev_kv": (what, message) =>
    what === "Watch"
      ? {
          ...message,
          events: list(message, "events").map((event) =>
            (event["type"] ?? 0) === 0 ? without(event, "prev_kv") : event,
          ),
        }
      : message,
  "a watcher's cancellation omits compact_revision": (what, message) =>
    what === "Watch" ? without(message, "compact_revision") : message,
};

test("the differential tester detects and shrinks every injected bug", { skip }, async (t) => {
  let tamper: Tamper = (_, message) => message;
  const pairOptions = {
    left: "etcd",
    right: "etcd",
    tamper: (what, message) => tamper(what, message),
  } as const satisfies {
    left: "etcd";
    right: "etcd";
    tamper: Tamper;
  };
  await withPair(pairOptions, async (pair) => {
    for (const [mistake, planted] of Object.entries(INJECTED_BUGS)) {
      tamper = planted;
      const result = await compareAll(pair, { ...pairOptions, seeds: seedsFrom(1, 200), shrinkSecondsMax: 2 });
      t.diagnostic(`${mistake}: ${result.summary}`);
      assert.equal(result.reports.length, 1, `not found: ${mistake}`);
    }
  });
});

test("shrink removes the operations and fields that are not needed to reproduce a difference", async () => {
  const needed: readonly Operation[] = [
    { kind: "call", rpc: "Put", request: { key: "a", value: "1" } },
    { kind: "call", rpc: "Range", request: { key: "a", limit: 1 } },
  ];
  const [put, range] = needed as [Operation, Operation];
  const noise = randomSequence("noise");
  const sequence = [...noise.slice(0, 3), put, ...noise.slice(3, 6), range, ...noise.slice(6)];
  const holdsBoth = (candidate: readonly Operation[]): boolean => {
    const at = candidate.findIndex((one) => one.kind === "call" && one.rpc === "Put" && one.request.key === "a");
    return (
      at !== -1 &&
      candidate.slice(at).some((one) => one.kind === "call" && one.rpc === "Range" && "limit" in one.request)
    );
  };
  const smallest = await shrink(sequence, { fails: async (candidate) => holdsBoth(candidate), triesMax: 2000 });
  assert.equal(smallest.length, 2, printed(smallest));
  assert.ok(holdsBoth(smallest));
  assert.deepEqual(Object.keys((smallest[1] as { readonly request: object }).request), ["limit"]);
});
