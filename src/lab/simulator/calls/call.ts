// Defines calls: the commands and queries that the simulator sends directly to a member, as plain JSON.
//
// The simulated clients use only single-key operations, so that their history can be checked for linearizability. Calls
// cover the rest of a replica's API. They bypass the network, and every result is compared with the reference model.
import { encodeText } from "../../../base/index.ts";
import type { AuthCommand } from "../../../db/auth/index.ts";
import type { Command, LeaseId, RangeRequest, TxnRequest, WatchRequest } from "../../../db/mvcc/index.ts";
import type { ClusterCommand } from "../../../db/replica/index.ts";

/** The lowest key that calls may write, which keeps them away from the other workloads. Calls may read any key. */
export const FIRST_KEY_OF_CALLS = "x";

/** A request that doesn't go through the log. It is served after a ReadIndex round, or immediately if serializable. */
export type Query = (
  | { readonly type: "range"; readonly request: RangeRequest }
  /** Reads one key every `everyMs`. Unless the cursor `isReleased`, compaction waits for it. */
  | {
      readonly type: "range-stream";
      readonly request: RangeRequest;
      readonly everyMs: number;
      readonly isReleased: boolean;
    }
  | { readonly type: "read-txn"; readonly request: TxnRequest }
  | { readonly type: "hash-kv"; readonly revision: number }
  /** Lists the leases with their keys. */
  | { readonly type: "lease-list" }
  | { readonly type: "lease-keep-alive" | "lease-time-to-live"; readonly id: LeaseId }
  /** Adds a watcher to the watch stream that all calls at a member share, and cancels it after `forMs`. */
  | { readonly type: "watch"; readonly request: WatchRequest; readonly forMs: number }
  /** Takes a backup, and restores it. */
  | { readonly type: "backup" }
) & { readonly isSerializable?: boolean };

/** The commands that only replicas propose. */
export type InternalCommandType =
  "lease-checkpoint" | "lease-expire" | "member-publish" | "bootstrap" | "cluster-version" | "begin-history";

export type CallCommand = Exclude<Command | ClusterCommand | AuthCommand, { readonly type: InternalCommandType }>;

export type MemberCall = CallCommand | Query;

/** The JSON form of a value: bytes are text, ids are hexadecimal, and undefined is null. */
export type Plain<Value> = Value extends Uint8Array | bigint
  ? string
  : Value extends undefined
    ? null
    : Value extends object
      ? { readonly [Name in keyof Value]: Plain<Required<Value>[Name]> }
      : Value;

/** A call as it is stored in a scenario. The playground cannot run it, because it lacks the reference model. */
export interface CallRequest {
  readonly kind: "call";
  readonly call: Plain<MemberCall>;
  /** The caller, or absent for an anonymous call. Without `since`, the user authenticates just before the call. */
  readonly by?: "cluster" | { readonly name: string; readonly since?: number };
}

const BYTE_FIELDS = ["key", "rangeEnd", "value", "tokenKey"];
const ID_FIELDS = ["id", "lease", "memberId"];

/** Decodes a call from its JSON form. */
export function decodeCall(plain: Plain<MemberCall>): MemberCall {
  return decodeValue(plain, "") as MemberCall;
}

function decodeValue(value: unknown, name: string): unknown {
  if (typeof value === "string") {
    if (BYTE_FIELDS.includes(name)) return encodeText(value);
    return ID_FIELDS.includes(name) ? parseId(value) : value;
  }
  if (typeof value !== "object" || value === null) return value ?? undefined;
  if (Array.isArray(value)) return value.map((each) => decodeValue(each, name));
  // An operand has the type of the field that it is compared with.
  const target = "target" in value ? String(value.target) : "";
  const fields: Record<string, unknown> = { ...value };
  for (const field in fields) fields[field] = decodeValue(fields[field], field === "operand" ? target : field);
  return fields;
}

function parseId(hexadecimal: string): bigint {
  return hexadecimal.startsWith("-") ? -parseId(hexadecimal.slice(1)) : BigInt(`0x${hexadecimal}`);
}
