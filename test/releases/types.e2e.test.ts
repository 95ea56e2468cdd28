// Programs written against a release still compile.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { ROOT } from "../support/repository.ts";
import { declarationsOf } from "./declarations.ts";
import { fixtureOf, RELEASES, type Release } from "./releases.ts";
import { typeBreaks } from "./type-breaks.ts";

/**
 * The allowed breaking changes, with their reasons. In each case two releases disagree, so the current types can match
 * only one of them.
 */
const DIFFERENCES: Readonly<Record<Release, readonly string[]>> = {
  d036a0c: [
    // Unions that gained members. This affects only an exhaustive `switch`.
    'keelson/checker CellOperation has the new case "delete"',
    "keelson/checker MODEL_NAMES has another type",
    ...["counter", "fifo-queue", "owner-aware-mutex", "set", "unordered-queue"].map(
      (name) => `keelson/checker ModelName has the new case "${name}"`,
    ),
    // Result types that gained fields. This affects only code that constructs such a result.
    ...[
      ...["Violation", "RecordedViolation"].flatMap((type) => [
        `checker ${type}.initialState`,
        `checker ${type}.reason`,
      ]),
      ...["catchUpBytesMax", "committedEntriesPerReadyMax"].map((field) => `raft RaftConfig.${field}`),
      ...["leader", "mustSync", "number", "role"].map((field) => `raft Ready.${field}`),
    ].map((field) => `keelson/${field} is newly required`),
    // It also admits "RestoredError", the name of a later subclass. It still narrows a union of errors.
    // The later releases declare `string`, which lets a program's subclass rename it. No type allows both.
    "keelson CompactedError.name has another type",
    // The raw streams were those of grpc-js. They are Node streams with the same events, and `endpoint` is only for
    // `moveOn`.
    ...["answers", "duplex", "moveOn"].map((method) => `keelson Connection.${method} has another type`),
    ...["client", "close", "reach"].map((field) => `keelson Connection.duplex()<1>.endpoint.${field} is gone`),
  ],
  "915ba75": [],
  "59485f49": [],
  // Internal fields of an internal method, for the reuse of leases. No program could make their values.
  "756280a2": ["grant", "spares"].map((field) => `keelson Lock.acquire(parameter 2).${field} is gone`),
  fd19d06f: [],
  a7c46200: [],
  "6a7e1b27": [],
  aed5dd1e: [],
  "678e37df": [],
  "51d50347": [],
};

const today = declarationsOf(ROOT);

for (const release of RELEASES) {
  test(`the current type declarations are backward compatible with release ${release}`, () => {
    const earlier = readFileSync(fixtureOf(release, "declarations.txt"), "utf8");
    assert.deepEqual(typeBreaks({ earlier, later: today }), DIFFERENCES[release].toSorted());
  });
}

// A program that emits declarations must be able to name the parameter types of a method that it passes on.
test("the options type of every method of Client is exported", () => {
  const read = (file: string): string => readFileSync(`${ROOT}/src/client/${file}`, "utf8");
  const types = new Set(read("client.ts").match(/(?<=: )\w+Options\b/g));
  const exported = new Set(read("index.ts").match(/\w+/g));
  assert.ok(types.has("LockOptions"));
  const missing = [...types].filter((type) => !exported.has(type));
  assert.deepEqual(missing, []);
});

test("typeBreaks detects each kind of breaking change injected into the current declarations", () => {
  const changes: readonly (readonly [from: string | RegExp, to: string, found: string])[] = [
    [/export \{ timelinePage \}.*/, "", "keelson/checker timelinePage is gone"],
    [/export \{ timelinePage \}.*/, "", "keelson checker.timelinePage is gone"],
    [/export type \{ HistoryWarning \}.*/, "", "keelson/checker HistoryWarning is gone"],
    ["get keyText(): string;", "", "keelson KeyValue.keyText is gone"],
    ["readonly leaseTicks?: number;", "", "keelson/raft RaftConfig.leaseTicks is gone"],
    ["readonly owesAnswer?: boolean | undefined;", "", "keelson Connection.duplex(parameter 2).owesAnswer is gone"],
    ["readValue(text: string)", "readValue()", "keelson/checker readValue(parameter 1) is gone"],
    ["readHistory(text: string", "readHistory(text: string, more: 1", "keelson/checker readHistory has another type"],
    ["refusesToken(error: unknown", "refusesToken(error: Error", "keelson Connection.refusesToken has another type"],
    ["(compactRevision: number,", "(compactRevision: 1,", "keelson CompactedError.new has another type"],
    ["readonly mustSync: boolean", "readonly mustSync?: boolean", "keelson/raft Ready.mustSync has another type"],
    ["readonly withOrders?:", "readonly withOrders:", "keelson/checker CheckRequest.withOrders is newly required"],
    ['"eager" | "thrifty"', '"eager"', 'keelson/raft ReplicationMode rejects "thrifty"'],
  ];
  for (const [from] of changes) assert.notEqual(today.replace(from, ""), today, `the declarations have no ${from}`);
  const later = changes.reduce((text, [from, to]) => text.replace(from, to), today);
  const breaks = typeBreaks({ earlier: today, later });
  for (const [, , found] of changes) assert.ok(breaks.includes(found), `${found} is not among:\n${breaks.join("\n")}`);
});
