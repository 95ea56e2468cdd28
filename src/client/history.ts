// The changes of a key, or of a range, that the cluster still knows.
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { WatchCreateRequestSchema } from "../api/proto/index.ts";
import { LinkedAbort } from "./abort.ts";
import type { Connection } from "./connection.ts";
import { CompactedError } from "./errors.ts";
import { type Bytes, type KeySelection, keyRange } from "./key-value.ts";
import { rangeRequest } from "./kv.ts";
import { range } from "./kv-calls/index.ts";
import { changeOf, type WatchedChange } from "./watch.ts";
import { watchMessages } from "./watch-messages.ts";

/** How often the member is asked whether everything has been told. */
const PROGRESS_EVERY_MS = 20;

export interface HistoryOptions extends KeySelection {
  /** Ends the history early. */
  readonly signal?: AbortSignal | undefined;
}

/** The changes up to now, oldest first, from the first one that was not compacted away. */
export async function* history(
  connection: Connection,
  key: Bytes,
  { signal, ...selection }: HistoryOptions,
): AsyncGenerator<WatchedChange, void, undefined> {
  const { revision: now } = (await range(connection, rangeRequest(key, { ...selection, countOnly: true }), { signal }))
    .header;
  const end = new LinkedAbort([signal]);
  const over = end.signal;
  try {
    for (let from = 1; from <= now; ) {
      const request = { ...keyRange(key, selection), startRevision: BigInt(from), prevKv: true, progressNotify: true };
      try {
        yield* changesUpTo(now, { connection, request, signal: over });
        return;
      } catch (error) {
        if (!(error instanceof CompactedError)) throw error;
        from = error.compactRevision;
      }
    }
  } finally {
    end.abort();
  }
}

async function* changesUpTo(
  now: number,
  {
    connection,
    request,
    signal,
  }: {
    readonly connection: Connection;
    readonly request: MessageInitShape<typeof WatchCreateRequestSchema>;
    readonly signal: AbortSignal;
  },
): AsyncGenerator<WatchedChange, void, undefined> {
  // Only the watcher's progress tells that a history is complete: a key's last change may be a deletion, which no read shows.
  const options = { signal, requireLeader: false, needsProgress: true, progressEveryMs: PROGRESS_EVERY_MS };
  for await (const message of watchMessages(connection, request, options)) {
    if (message.created) continue;
    const change = changeOf(message);
    const events = change.events.filter(({ kv }) => kv.modRevision <= now);
    if (events.length > 0) yield { ...change, events };
    // A message without events says that all events up to its revision have been told.
    const told = change.events.length === 0 ? change.header.revision : (change.events.at(-1)?.kv.modRevision ?? 0);
    if (told >= now) return;
  }
}
