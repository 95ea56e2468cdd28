// The key accesses of a command, which its user must have permission for.
import { type Command, type KeyInterval, keyInterval, type LeaseId, partsOf, type TxnPart } from "../mvcc/index.ts";

/** An access to a key or a range, or to every key that is attached to a lease. */
export type Access = { readonly mode: "read" | "write" } & (
  | { readonly keys: KeyInterval }
  | { readonly lease: LeaseId }
);

const EVERY_KEY = keyInterval(new Uint8Array([0]), new Uint8Array([0]));

/**
 * As in etcd, attaching a key to a lease, or revoking one, needs write permission for all keys of that lease: they are
 * deleted together. A compaction deletes history of every key.
 */
export function* accessesOf(command: Command): Generator<Access, void, undefined> {
  switch (command.type) {
    case "txn":
      return yield* accessesOfParts(partsOf(command.request));
    case "put":
    case "delete-range":
      return yield* accessesOfParts([command]);
    case "increment":
      yield { mode: "write", keys: keyInterval(command.request.key, undefined) };
      return yield* readAccessOf(command.request);
    case "compact":
      return yield { mode: "write", keys: EVERY_KEY };
    case "lease-revoke":
      return yield { mode: "write", lease: command.id };
    default:
  }
}

/** A read of one key or a range, or a comparison. */
export function* readAccessOf({
  key,
  rangeEnd,
}: {
  readonly key: Uint8Array;
  readonly rangeEnd?: Uint8Array;
}): Generator<Access, void, undefined> {
  yield { mode: "read", keys: keyInterval(key, rangeEnd) };
}

function* accessesOfParts(parts: Iterable<TxnPart>): Generator<Access, void, undefined> {
  const leases = new Set<LeaseId>();
  for (const part of parts) {
    if (part.type === "compare" || part.type === "range") {
      yield* readAccessOf(part.request);
      continue;
    }
    const keys = keyInterval(part.request.key, part.type === "put" ? undefined : part.request.rangeEnd);
    yield { mode: "write", keys };
    if (part.request.prevKv === true) yield { mode: "read", keys };
    if (part.type === "put") leases.add(part.request.lease ?? 0n);
  }
  leases.delete(0n);
  for (const lease of leases) yield { mode: "write", lease };
}
