// Maintenance.Snapshot: the store as a stream of blobs, followed by its checksum.

import { createHash } from "node:crypto";
import type { MessageInitShape } from "@bufbuild/protobuf";
import { RpcError } from "../../../protocol/etcd/index.ts";
import type { SnapshotResponseSchema } from "../../../protocol/etcd/proto/index.ts";
import { ViewAbortedError } from "../../mvcc/index.ts";
import { requireAuth } from "../access/authorization.ts";
import { drainWithTimeout } from "../drain-timeout.ts";
import type { ApiHost } from "../host.ts";
import type { Member } from "../member.ts";
import type { Call, Responses } from "../service.ts";
import { STORAGE_VERSION } from "../versions.ts";
import { waitForSettledStore } from "./read-store.ts";

const BLOB_BYTES = 32_768;
/**
 * A client that takes less than `drainMsMax` to read gets this many blobs at once. HTTP/2 sends that much per event
 * loop iteration. With smaller bursts, writes on a busy member could fill the disk before the backup is complete.
 */
const BURST = { blobs: 8, drainMsMax: 250 };

/**
 * Sends blobs of 32 KiB, the last one shorter, then the SHA-256 of all of them. Each carries the number of bytes that
 * remain before the checksum.
 */
export async function streamSnapshot(
  member: Member,
  { clock, scheduler }: ApiHost,
  {
    responses,
    call,
  }: { readonly responses: Responses<MessageInitShape<typeof SnapshotResponseSchema>>; readonly call: Call },
): Promise<void> {
  let cancelled = false;
  call.onCancel(() => {
    cancelled = true;
  });
  await waitForSettledStore(member, scheduler);
  requireAuth(member, call, "root of this member");
  const { totalBytes, chunks } = member.maintenance.snapshot();
  const hash = createHash("sha256");
  let remaining = totalBytes;
  let burstBlobs = 0;
  for (const blob of splitIntoBlobs(translateAbortError(chunks))) {
    remaining -= blob.length;
    hash.update(blob);
    responses.send({ remainingBytes: BigInt(remaining), blob, version: STORAGE_VERSION });
    burstBlobs--;
    if (burstBlobs <= 0 && !responses.writable) {
      const waitingSince = clock.now();
      await drainWithTimeout(responses, clock);
      burstBlobs = clock.now() - waitingSince < BURST.drainMsMax ? BURST.blobs : 0;
    }
    // An HTTP/1.1 socket with a fast client drains without a turn of the event loop.
    if (!scheduler.hasTime()) await scheduler.nextTurn();
    if (cancelled) return;
    requireAuth(member, call, "root of this member");
  }
  responses.send({ remainingBytes: 0n, blob: hash.digest(), version: STORAGE_VERSION });
}

/** Passes the chunks on, and turns a ViewAbortedError into an error for the client. */
function* translateAbortError(chunks: Iterable<Uint8Array>): Generator<Uint8Array, void, undefined> {
  try {
    yield* chunks;
  } catch (error) {
    if (!(error instanceof ViewAbortedError)) throw error;
    const advice = "retry over a faster connection or with fewer concurrent writes, or enlarge the member's volume";
    throw new RpcError("resource-exhausted", `the backup was aborted because ${error.message}; ${advice}`);
  }
}

/** The same bytes in blobs of BLOB_BYTES. */
function* splitIntoBlobs(chunks: Iterable<Uint8Array>): Generator<Uint8Array, void, undefined> {
  let rest: Uint8Array = new Uint8Array(0);
  for (const chunk of chunks) {
    rest = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    while (rest.length >= BLOB_BYTES) {
      yield rest.subarray(0, BLOB_BYTES);
      rest = rest.subarray(BLOB_BYTES);
    }
  }
  if (rest.length > 0) yield rest;
}
