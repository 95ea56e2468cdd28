// Records the client's responses as evidence for the checkers.
import {
  type Cancellable,
  type Client,
  type GetOptions,
  type GetResult,
  type KeyValue,
  RpcError,
} from "../../../client/index.ts";
import { rpcErrorOf, StreamError } from "../../../client/internal/index.ts";
import type { RangeQuery, RangeReading } from "../evidence.ts";
import type { RunStage } from "../stage.ts";
import { reducedValue } from "../values.ts";

export interface RangeReader {
  readonly stage: RunStage;
  readonly name: string;
  readonly client: Client;
}

type ReadContext = Omit<RangeReading, "kvs">;

/** Performs a get and records its response. */
export async function recordedGet(
  { stage, name, client }: RangeReader,
  query: RangeQuery,
  options: Pick<GetOptions, "revision" | "serializable"> & Cancellable = {},
): Promise<GetResult> {
  const notBefore =
    options.serializable === true || options.revision !== undefined ? 0 : stage.evidence.latestKnownRevision;
  const { key, ...selection } = query;
  const result = await client.get(key, { ...selection, ...options });
  noteRange(stage, { reader: name, query, revision: options.revision ?? result.header.revision, notBefore }, result);
  return result;
}

/** Performs a linearizable `getKey` and records its response. */
export async function recordedGetKey(
  { stage, name, client }: RangeReader,
  query: RangeQuery,
  options: Cancellable = {},
): Promise<KeyValue | undefined> {
  const notBefore = stage.evidence.latestKnownRevision;
  const { key, ...selection } = query;
  const kv = await client.getKey(key, { ...selection, ...options });
  noteKeys(stage, { reader: name, query: { ...query, limit: 1 }, revision: undefined, notBefore }, [kv]);
  return kv;
}

export function noteRange(stage: RunStage, context: ReadContext, { kvs, count, more }: GetResult): void {
  noteKeys(stage, { ...context, count, more }, kvs);
}

/** Records the keys that a query returned. An undefined item stands for a key that does not exist. */
export function noteKeys({ evidence }: RunStage, context: ReadContext, found: readonly (KeyValue | undefined)[]): void {
  const kvs = found
    .filter((kv) => kv !== undefined)
    .map(({ keyText, text, createRevision, modRevision, version, lease }) => ({
      key: keyText,
      value: reducedValue(text),
      createRevision,
      modRevision,
      version,
      lease,
    }));
  evidence.readings.push({ ...context, kvs });
}

/** Iterates over a raw gRPC stream. Like the client's methods, it throws RpcError on failure. */
export async function* messagesOf<Message>(
  stream: AsyncIterable<Message> & { cancel(): void; on(event: "error", listener: () => void): unknown },
): AsyncGenerator<Message> {
  stream.on("error", () => {}); // the iteration reports errors
  try {
    for await (const message of stream) yield message;
  } catch (error) {
    throw error instanceof StreamError ? rpcErrorOf(error) : error;
  } finally {
    stream.cancel();
  }
}

export async function firstMessageOf<Message>(stream: Parameters<typeof messagesOf<Message>>[0]): Promise<Message> {
  for await (const message of messagesOf(stream)) return message;
  throw new RpcError("unavailable", "the stream ended without a message");
}
