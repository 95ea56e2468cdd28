// etcdserverpb.Lease: granting, renewing, inspecting and revoking leases.

import { create, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { MessageWriter, type Steps, viewOf } from "../../../base/index.ts";
import { Lease, LeaseLeasesResponseSchema, LeaseTimeToLiveResponseSchema } from "../../../protocol/etcd/proto/index.ts";
import {
  checkLeaseGrant,
  isRefused,
  type MemoryMeter,
  type Refused,
  refuse,
  type StoreReader,
} from "../../mvcc/index.ts";
import { authError, authorizeStreamRequest, requireAuth, requirePermission } from "../access/authorization.ts";
import type { Caller } from "../access/caller.ts";
import type { ApiHost } from "../host.ts";
import type { Member } from "../member.ts";
import type { ApiContext } from "../options.ts";
import { type BoundMethod, bind, Encoded } from "../service.ts";
import { execute, type ResultOf, tryExecute } from "./execute.ts";
import { headerOf } from "./headers.ts";
import { linearizeStore, type Read, readStore } from "./read-store.ts";
import { refusalError, throwIfRefused, unwrapResult } from "./refusals.ts";

/** A field number in etcdserverpb.LeaseTimeToLiveResponse. */
const KEYS_FIELD = 5;
const KEYS_PER_STEP = 1000;
const BYTES_PER_STEP = 1_048_576;
/** How long after a revocation with `bar` a put may not grant a lease with the same ID. */
const REGRANT_BLOCK_MS = 60_000;

export function leaseService(member: Member, options: ApiContext): readonly BoundMethod[] {
  const { host, leaseTtlSecondsMin } = options;
  const authOptions = { ...options, member };
  return bind(Lease, {
    async leaseGrant({ TTL, ID }, call) {
      const ttlSeconds = Math.max(Number(TTL), leaseTtlSecondsMin);
      const granted = await grantLease(member, host, { id: ID, ttlSeconds }, call);
      return { header: headerOf(member, granted.revision), ID: granted.id, TTL: BigInt(granted.ttlSeconds) };
    },
    async leaseRevoke({ ID, bar }, call) {
      const { revision } = await execute(
        member,
        { type: "lease-revoke", id: ID, ...(bar && { barMs: REGRANT_BLOCK_MS }) },
        call,
      );
      return { header: headerOf(member, revision) };
    },
    async leaseKeepAlive(requests, responses, call) {
      for await (const { ID } of requests) {
        const refusal = member.auth.isEnabled
          ? await authorizeStreamRequest(call, [{ mode: "write", lease: ID }], authOptions)
          : undefined;
        if (refusal !== undefined) throw authError(refusal);
        // Read the header before the renewal. Otherwise a lease that expires in the meantime would appear to be alive
        // at a revision after its expiry.
        const header = headerOf(member);
        const ttlSeconds = await member.leases.keepAlive(ID);
        responses.send({ header, ID, TTL: BigInt(ttlSeconds) });
        if (!responses.writable) await responses.drain();
      }
    },
    async leaseTimeToLive({ ID, keys }, call) {
      const time = await member.leases.timeToLive(ID);
      requireAuth(member, call, "user");
      if (time === undefined) return { header: headerOf(member), ID, TTL: -1n };
      if (keys) await linearizeStore(member);
      const answer = {
        header: headerOf(member),
        ID,
        TTL: BigInt(time.remainingSeconds),
        grantedTTL: BigInt(time.grantedSeconds),
      };
      if (!keys) return answer;
      const read: Read<Encoded> = (store, meter) => {
        requirePermission(member, call, [{ mode: "read", lease: ID }]);
        return encodeWithKeys(answer, store.iterateLeaseKeys(ID), meter);
      };
      return unwrapResult(await readStore(member, host.scheduler, read, call));
    },
    async leaseLeases(_request, call) {
      await linearizeStore(member);
      const read: Read<Encoded> = (store, meter) => listLeases(member, store, call, meter);
      return unwrapResult(await readStore(member, host.scheduler, read, call));
    },
  });
}

/** Grants a lease. If `id` is 0, the server chooses one. Throws RpcError if the grant is rejected. */
export async function grantLease(
  member: Member,
  host: ApiHost,
  { id, ttlSeconds }: { readonly id: bigint; readonly ttlSeconds: number },
  caller: Caller,
): Promise<ResultOf<"lease-grant">> {
  throwIfRefused(checkLeaseGrant({ ttlSeconds }));
  if (id !== 0n) return execute(member, { type: "lease-grant", id, ttlSeconds }, caller);
  for (;;) {
    const result = await tryExecute(member, { type: "lease-grant", id: newLeaseId(host), ttlSeconds }, caller);
    if (!isRefused(result)) return result;
    if (result.refused !== "lease-exists") throw refusalError(result);
  }
}

/** Encodes an etcdserverpb.LeaseLeasesResponse in steps, because there may be a million leases. */
function* listLeases(member: Member, store: StoreReader, caller: Caller, meter: MemoryMeter): Steps<Encoded | Refused> {
  const encode = (part: MessageInitShape<typeof LeaseLeasesResponseSchema>): Uint8Array =>
    toBinary(LeaseLeasesResponseSchema, create(LeaseLeasesResponseSchema, part));
  const chunks = [encode({ header: headerOf(member) })];
  const appendLeases = (ids: readonly bigint[]): void => {
    requirePermission(
      member,
      caller,
      ids.map((lease) => ({ mode: "read", lease })),
    );
    const chunk = encode({ leases: ids.map((ID) => ({ ID })) });
    chunks.push(chunk);
    meter.bytes += chunk.length;
  };
  const batch: bigint[] = [];
  for (const id of store.leaseIds()) {
    if (batch.push(id) < KEYS_PER_STEP) continue;
    appendLeases(batch.splice(0));
    yield;
    if (store.phase === "replaced") return refuse("store-replaced");
  }
  appendLeases(batch);
  return Encoded.whole(chunks);
}

/** Encodes an etcdserverpb.LeaseTimeToLiveResponse in steps, because a lease may have a million keys. */
function* encodeWithKeys(
  answer: MessageInitShape<typeof LeaseTimeToLiveResponseSchema>,
  keys: Iterable<Uint8Array>,
  meter: MemoryMeter,
): Steps<Encoded> {
  const chunks: Uint8Array[] = [toBinary(LeaseTimeToLiveResponseSchema, create(LeaseTimeToLiveResponseSchema, answer))];
  let batch: Uint8Array[] = [];
  let stepEndBytes = meter.bytes + BYTES_PER_STEP;
  for (const key of keys) {
    meter.bytes += MessageWriter.bytesLength(key);
    if (batch.push(key) < KEYS_PER_STEP && meter.bytes < stepEndBytes) continue;
    chunks.push(encodeKeys(batch));
    batch = [];
    stepEndBytes = meter.bytes + BYTES_PER_STEP;
    yield;
  }
  return Encoded.whole([...chunks, encodeKeys(batch)]);
}

function encodeKeys(keys: readonly Uint8Array[]): Uint8Array {
  const writer = new MessageWriter(
    Buffer.allocUnsafe(keys.reduce((sum, key) => sum + MessageWriter.bytesLength(key), 0)),
  );
  for (const key of keys) writer.bytes(KEYS_FIELD, key);
  return writer.finish();
}

/** Returns a random positive 63-bit ID. */
function newLeaseId({ randomBytes }: ApiHost): bigint {
  return BigInt.asUintN(63, viewOf(randomBytes(8)).getBigUint64(0)) || 1n;
}
