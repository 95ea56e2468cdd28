// The schema of calls in scenario files. calls/call.ts explains the fields.
import * as z from "zod";
import type { TxnRequest } from "../../../db/mvcc/index.ts";
import { FIRST_KEY_OF_CALLS, type Plain } from "../calls/call.ts";

const text = z.string();
const flag = z.boolean().exactOptional();
const number = z.int().exactOptional();
const ms = z.number().min(1).max(60_000);
const id = text.regex(/^-?[\da-f]{1,16}$/, { error: "must be an id in hexadecimal" });
const key = text.min(1);
const rangeEnd = text.exactOptional();
const writtenKey = text.refine((name) => name >= FIRST_KEY_OF_CALLS, {
  error: `must not be below "${FIRST_KEY_OF_CALLS}": other requests write those keys`,
});

/** An object with one of these types. */
const typed = <const Type extends string, Shape extends z.ZodRawShape>(types: readonly Type[], shape: Shape) =>
  z.strictObject({ type: z.enum(types), ...shape });

const range = z.strictObject({
  key,
  rangeEnd,
  limit: number,
  revision: number,
  sortOrder: z.enum(["none", "ascend", "descend"]).exactOptional(),
  sortTarget: z.enum(["key", "version", "create", "mod", "value"]).exactOptional(),
  keysOnly: flag,
  countOnly: flag,
  minModRevision: number,
  maxModRevision: number,
  minCreateRevision: number,
  maxCreateRevision: number,
});

const put = typed(["put"], {
  request: z.strictObject({
    key: writtenKey,
    value: text,
    lease: id.exactOptional(),
    ttlSeconds: z.int().min(1).exactOptional(),
    replacesLease: flag,
    grantSeconds: z.int().min(1).exactOptional(),
    prevKv: flag,
    ignoreValue: flag,
    ignoreLease: flag,
  }),
});
const deleteRange = typed(["delete-range"], { request: z.strictObject({ key: writtenKey, rangeEnd, prevKv: flag }) });

const compared = { key, rangeEnd, result: z.enum(["equal", "not-equal", "greater", "less"]) };
const compare = z.discriminatedUnion("target", [
  z.strictObject({ ...compared, target: z.enum(["version", "create", "mod"]), operand: z.int() }),
  z.strictObject({ ...compared, target: z.literal("value"), operand: text }),
  z.strictObject({ ...compared, target: z.literal("lease"), operand: id }),
]);

const txn: z.ZodType<Plain<TxnRequest>> = z.lazy(() => {
  const operations = z.array(
    z.discriminatedUnion("type", [
      put,
      deleteRange,
      typed(["range"], { request: range }),
      typed(["txn"], { request: txn }),
    ]),
  );
  return z.strictObject({ compare: z.array(compare), success: operations, failure: operations });
});

const change = z.discriminatedUnion("type", [
  typed(["enable", "token-key", "rotate-token-key"], { tokenKey: text }),
  typed(["disable"], {}),
  typed(["user-add", "user-password"], { user: text, passwordHash: text.nullable() }),
  typed(["user-delete"], { user: text }),
  typed(["user-grant", "user-revoke"], { user: text, role: text }),
  typed(["role-add", "role-delete"], { role: text }),
  typed(["role-grant", "role-revoke"], {
    role: text,
    permission: typed(["read", "write", "readwrite"], { key, rangeEnd: text }),
  }),
]);

const watch = z.strictObject({
  key,
  rangeEnd,
  startRevision: number,
  watchId: z.int().min(0).exactOptional(),
  prevKv: flag,
  noPut: flag,
  noDelete: flag,
});

const call = z.discriminatedUnion("type", [
  put,
  deleteRange,
  typed(["txn"], { request: txn }),
  typed(["increment"], {
    request: z.strictObject({
      key: writtenKey,
      delta: z.int(),
      expiry: z.strictObject({ lease: id, ttlSeconds: z.int().min(1) }).exactOptional(),
    }),
  }),
  typed(["compact"], { revision: z.int() }),
  typed(["lease-grant"], { id, ttlSeconds: z.int().max(1_000_000) }),
  typed(["lease-revoke"], { id, barMs: z.int().min(0).max(1_000_000).exactOptional() }),
  typed(["lease-keep-alive", "lease-time-to-live", "member-remove", "member-promote"], { id }),
  typed(["member-add"], { id, peerUrls: z.array(text), isLearner: z.boolean() }),
  typed(["member-update"], { id, peerUrls: z.array(text) }),
  typed(["alarm"], {
    action: z.enum(["activate", "deactivate"]),
    alarm: typed(["nospace", "corrupt"], { memberId: id }),
  }),
  typed(["auth"], { change }),
  typed(["range"], { request: range, isSerializable: flag }),
  typed(["range-stream"], { request: range, everyMs: ms, isReleased: z.boolean(), isSerializable: flag }),
  typed(["read-txn"], { request: txn, isSerializable: flag }),
  typed(["hash-kv"], { revision: z.int(), isSerializable: flag }),
  typed(["watch"], { request: watch, forMs: ms, isSerializable: flag }),
  typed(["lease-list", "backup"], { isSerializable: flag }),
]);

const user = z.strictObject({ name: text, since: z.int().min(1).exactOptional() });

export const callRequest = z.strictObject({
  kind: z.literal("call"),
  call,
  by: z.union([z.literal("cluster"), user]).exactOptional(),
});
