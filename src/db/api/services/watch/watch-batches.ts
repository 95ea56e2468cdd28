// The batching of a watcher's events: whole revisions are joined into one message, up to a size limit.
import { type EventsResponse, type WatcherEvent, type WatchResponse, watchResponseBytes } from "../../../mvcc/index.ts";

const BATCH_BYTES = 262_144;
/** About the high-water mark of a client's stream. */
const SERIES_BYTES = 65_536;
/** etcd's limit for a watcher that catches up. */
const BATCH_REVISIONS = 1000;

interface Batch {
  readonly watchId: number;
  readonly events: WatcherEvent[];
  bytes: number;
  revisions: number;
  last: EventsResponse;
}

/**
 * Joins consecutive responses of the same watcher. A response without events stays behind everything that preceded it;
 * events of different watchers may be reordered.
 */
export function batchResponses(responses: readonly WatchResponse[]): Iterable<WatchResponse> {
  return isOneRevision(responses) ? responses : joinedByWatcher(responses);
}

/**
 * Groups event responses into series of about `SERIES_BYTES`, which are sent together. Other responses, and those that
 * are large or continue in pre-encoded chunks (`rest`), are returned individually.
 */
export function groupIntoSeries(
  responses: Iterable<WatchResponse>,
): readonly (readonly EventsResponse[] | WatchResponse)[] {
  const all: (readonly EventsResponse[] | WatchResponse)[] = [];
  let series: EventsResponse[] = [];
  let bytes = SERIES_BYTES; // start as full, so that the first response begins a new series
  for (const response of responses) {
    const responseBytes = watchResponseBytes(response);
    if (response.type !== "events" || response.rest !== undefined || responseBytes > BATCH_BYTES) {
      all.push(response);
      bytes = SERIES_BYTES;
      continue;
    }
    if (bytes >= SERIES_BYTES) {
      series = [];
      bytes = 0;
      all.push(series);
    }
    series.push(response);
    bytes += responseBytes;
  }
  return all;
}

/** Whether all responses belong to one revision. Each watcher then has only one, so there is nothing to join. */
function isOneRevision(responses: readonly WatchResponse[]): boolean {
  const [first] = responses;
  if (first?.type !== "events") return false;
  return responses.every((response) => response.type === "events" && response.revision === first.revision);
}

function* joinedByWatcher(responses: readonly WatchResponse[]): Generator<WatchResponse, void, undefined> {
  const batches = new Map<number, Batch>();
  for (const response of responses) {
    if (response.type !== "events") {
      for (const batch of batches.values()) yield batchToResponse(batch);
      batches.clear();
      yield response;
      continue;
    }
    const { watchId } = response;
    const bytes = watchResponseBytes(response);
    const batch = batches.get(watchId);
    if (batch !== undefined && fits(batch, bytes)) {
      batch.events.push(...response.events);
      batch.bytes += bytes;
      batch.revisions++;
      batch.last = response;
      continue;
    }
    if (batch !== undefined) yield batchToResponse(batch);
    batches.set(watchId, { watchId, events: [...response.events], bytes, revisions: 1, last: response });
  }
  for (const batch of batches.values()) yield batchToResponse(batch);
}

/** Whether a batch can take more events. It cannot if it ends with `rest`, which is sent after all `events`. */
function fits({ bytes, revisions, last }: Batch, addedBytes: number): boolean {
  return bytes + addedBytes <= BATCH_BYTES && revisions < BATCH_REVISIONS && last.rest === undefined;
}

function batchToResponse({ events, revisions, last }: Batch): EventsResponse {
  return revisions === 1 ? last : { ...last, events };
}
