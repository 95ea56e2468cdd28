// Converts simulated requests to database commands, and formats commands for traces.

import { decodeText, encodeText } from "../../../base/index.ts";
import { type AuthChange, type KeyPermission, ROOT } from "../../../db/auth/index.ts";
import type { RequestOp } from "../../../db/mvcc/index.ts";
import { type MemberAttributes, type MemberCommand, memberIdOf } from "../../../db/replica/index.ts";
import type { MemberRequest } from "../faults/decisions.ts";

/** The role of the test user "ann". */
export const ROLE = "writer";
export const GUARDED_KEY = encodeText("guarded");
const GUARDED_WRITES: KeyPermission = { type: "write", key: GUARDED_KEY, rangeEnd: new Uint8Array(0) };

/** The attributes of a member that has not published its name yet. */
export function attributesOf(id: string): MemberAttributes {
  return { id: memberIdOf(id), name: "", peerUrls: [`http://peer-${id}`], clientUrls: [] };
}

/**
 * The command for a request. `lockRevision` is the revision at which its lease acquired its lock, or 0 if it never did.
 */
export function commandOf(
  request: Exclude<MemberRequest, { kind: "lease-keep-alive" | "users" | "put-as-ann" | "call" }>,
  lockRevision = 0,
): MemberCommand {
  switch (request.kind) {
    case "lock": {
      const key = encodeText(request.lock);
      const isFree = { key, result: "equal", target: "version", operand: 0 } as const;
      const value = encodeText(`lease ${request.lease}`);
      const acquire = { type: "put", request: { key, value, lease: BigInt(request.lease) } } as const;
      return { type: "txn", request: { compare: [isFree], success: [acquire], failure: [] } };
    }
    case "put-locked": {
      const lock = { key: encodeText(request.lock), result: "equal", target: "create", operand: lockRevision } as const;
      const put = {
        type: "put",
        request: { key: encodeText(request.key), value: encodeText(request.value) },
      } as const;
      return { type: "txn", request: { compare: [lock], success: [put], failure: [] } };
    }
    case "lease-grant":
      return { type: "lease-grant", id: BigInt(request.lease), ttlSeconds: request.ttlSeconds };
    case "lease-revoke":
      return { type: "lease-revoke", id: BigInt(request.lease) };
    case "put-held":
      return { type: "txn", request: { compare: [], success: leasedPutOperations(request), failure: [] } };
    case "delete-held":
      return { type: "delete-range", request: { key: encodeText(request.from), rangeEnd: encodeText(request.to) } };
    case "compact":
      return { type: "compact", revision: request.revision };
    case "permission": {
      const type = request.isAllowed ? "role-grant" : "role-revoke";
      return { type: "auth", change: { type, role: ROLE, permission: GUARDED_WRITES } };
    }
    case "member-add": {
      const { peerUrls, id } = attributesOf(request.id);
      return { type: "member-add", id, peerUrls, isLearner: request.isLearner };
    }
    case "member-promote":
    case "member-remove":
      return { type: request.kind, id: memberIdOf(request.id) };
  }
}

function leasedPutOperations({
  keys,
  value,
  lease,
  pastRevision,
}: Extract<MemberRequest, { kind: "put-held" }>): RequestOp[] {
  const leaseOptions = leaseFields(lease);
  const puts = keys.map((key): RequestOp => {
    // Values are unique, so that a duplicate write is detected.
    return { type: "put", request: { key: encodeText(key), value: encodeText(`${value} ${key}`), ...leaseOptions } };
  });
  if (pastRevision === undefined) return puts;
  return [{ type: "range", request: { key: encodeText(keys[0] ?? ""), revision: pastRevision } }, ...puts];
}

/** Enables authentication, with the required root user and a test user "ann" whose role has no permissions. */
export const AUTH_SETUP: readonly AuthChange[] = [
  { type: "user-add", user: ROOT, passwordHash: "" },
  { type: "user-grant", user: ROOT, role: ROOT },
  { type: "user-add", user: "ann", passwordHash: "" },
  { type: "role-add", role: ROLE },
  { type: "user-grant", user: "ann", role: ROLE },
  { type: "enable", tokenKey: new Uint8Array(0) },
];

/** A trace shows only the size of a larger value. */
const SHOWN_BYTES_MAX = 1000;

/** Formats a command for a trace. */
export function describeCommand(command: MemberCommand): string {
  switch (command.type) {
    case "put":
      return `put ${decodeText(command.request.key)}=${valueText(command.request.value)}`;
    case "increment":
      return `increment ${decodeText(command.request.key)} by ${command.request.delta}`;
    case "delete-range":
      return `delete ${decodeText(command.request.key)}`;
    case "txn":
      return `txn ${command.request.success.map(opText).join(", ")}`;
    case "auth":
      return `${command.type} ${command.change.type}`;
    case "compact":
      return `compact to revision ${command.revision}`;
    case "lease-grant":
    case "lease-revoke":
    case "member-add":
    case "member-remove":
    case "member-promote":
    case "member-publish":
      return `${command.type} ${command.id.toString(16)}`;
    default:
      return command.type;
  }
}

function valueText(value: Uint8Array): string {
  return value.length > SHOWN_BYTES_MAX ? `(${value.length} bytes)` : decodeText(value);
}

function opText(op: RequestOp): string {
  return op.type === "put" ? `put ${decodeText(op.request.key)}=${decodeText(op.request.value)}` : op.type;
}

function leaseFields(lease: number | "same" | undefined): { ignoreLease?: boolean; lease?: bigint } {
  if (lease === undefined) return {};
  return lease === "same" ? { ignoreLease: true } : { lease: BigInt(lease) };
}
