// The contents of a member's store, for the playground's gauges.
import { decodeText } from "../../../base/index.ts";
import { decodeProposal, type Replica } from "../../../db/replica/index.ts";
import type { Entry } from "../../../raft/index.ts";
import { type StoreContents, VALUES_MAX } from "../system.ts";

/** As a key, this is the first one. As the end of a range, it means no upper bound. */
const EVERY_KEY = Uint8Array.of(0);

/** Returns the store's contents, or undefined while a command is partly applied. */
export function memberContents(replica: Replica, before: StoreContents | undefined): StoreContents | undefined {
  const { store } = replica.watchable;
  if (store.phase === "applying") return undefined;
  const found = store.range({ key: EVERY_KEY, rangeEnd: EVERY_KEY, limit: VALUES_MAX });
  if (!("kvs" in found)) return undefined;
  return {
    appliedIndex: replica.appliedIndex,
    revision: store.revision,
    values: found.kvs.map(({ key, value }) => [decodeText(key), decodeText(value)]),
    keyCount: store.liveKeys,
    ineffective: before === undefined ? [] : ineffectiveSince(replica, before),
  };
}

/**
 * Returns the newly applied entries whose puts had no effect. A failed put is missed if an identical put succeeded in
 * the same interval.
 */
function ineffectiveSince(
  replica: Replica,
  { appliedIndex, revision = 0 }: StoreContents,
): StoreContents["ineffective"] {
  const { store } = replica.watchable;
  if (revision < store.compactRevision) return [];
  const written = new Set(
    [...store.history({ from: revision + 1, to: store.revision })]
      .flatMap(({ events }) => events)
      .flatMap(({ type, kv }) => (type === "put" ? [putIdentity(kv)] : [])),
  );
  return Array.from({ length: replica.appliedIndex - appliedIndex }, (_, offset) => appliedIndex + 1 + offset)
    .flatMap((index) => replica.entryAt(index) ?? [])
    .filter((entry) => {
      const puts = putsOf(entry);
      return puts.length > 0 && !puts.some((put) => written.has(put));
    })
    .map(({ index, term }) => ({ index, term }));
}

function putsOf(entry: Entry): readonly string[] {
  const command = entry.type === "command" ? decodeProposal(entry.command) : undefined;
  if (command === undefined) return [];
  const operations = command.type === "txn" ? command.request.success : [command];
  return operations.flatMap((operation) => (operation.type === "put" ? [putIdentity(operation.request)] : []));
}

function putIdentity({ key, value }: { readonly key: Uint8Array; readonly value: Uint8Array }): string {
  return JSON.stringify([decodeText(key), decodeText(value)]);
}
