// Decodes client requests to find the application's TTLs and the keys of each call. Method arguments are not enough,
// because those of a call such as `transaction` include neither.

import { fromBinary } from "@bufbuild/protobuf";
import { MessageReader } from "../../base/index.ts";
import { KV, Lease, type Operation } from "../../client/index.ts";
import { ClusterConnection } from "../../client/internal/index.ts";
import { currentIncarnation, type Patches } from "../../lab/engine/index.ts";
import type { CallLog } from "./call-log.ts";
import { operationsText } from "./call-text.ts";
import { ANY_DEPTH, keyText, noteExchange } from "./key-lock-requests.ts";
import type { Access } from "./step.ts";

interface RequestSummary {
  readonly accesses?: readonly Access[];
  /** Undefined or 0 means no TTL. */
  readonly ttlsSeconds?: readonly (bigint | undefined)[];
  /** For a transaction, the operations of its success branch. */
  readonly operations?: readonly Operation[];
}

/** These methods also create keys with a TTL, but those keys are not hand-made locks. */
const LOCKING_METHODS = new Set(["lock", "tryLock", "campaign", "elect", "once"]);
/** The fields of keelsonpb.IncrementRequest, whose schema the client doesn't export. */
const INCREMENT_FIELDS = { key: 1, ttlSeconds: 3 };

const { put, range, deleteRange, txn } = KV.method;

export function observeRequests(patches: Patches, log: CallLog): void {
  patches.wrap(
    ClusterConnection.prototype,
    "request",
    (original) =>
      function (...args) {
        const [path, message] = args as Parameters<ClusterConnection["request"]>;
        const caller = currentIncarnation();
        if (caller !== undefined) record(log, summarizeRequest(path, message));
        const pending = original.apply(this, args) as Promise<Uint8Array>;
        const method = log.current?.method;
        if (caller?.kind === "app" && method !== undefined && !LOCKING_METHODS.has(method)) {
          pending.then(
            (response) => noteExchange(log.keyLocks, caller, { path, request: message, response }),
            () => undefined, // the caller handles the error
          );
        }
        return pending;
      },
  );
}

function record(log: CallLog, { accesses = [], ttlsSeconds = [], operations }: RequestSummary): void {
  for (const seconds of ttlsSeconds) if (seconds !== undefined && seconds > 0n) log.ttlsMs.add(1000 * Number(seconds));
  const { current: call } = log;
  if (call === undefined) return;
  call.accesses ??= [];
  for (const access of accesses) call.accesses.push(access);
  if (call.method === "transaction" && operations) call.text = `transaction ${operationsText(operations)}`;
}

function summarizeRequest(path: string, message: Uint8Array): RequestSummary {
  switch (path) {
    case "/etcdserverpb.KV/Put":
      return summarizeOperation({ request: { case: "requestPut", value: fromBinary(put.input, message) } });
    case "/etcdserverpb.KV/Range":
      return summarizeOperation({ request: { case: "requestRange", value: fromBinary(range.input, message) } });
    case "/etcdserverpb.KV/DeleteRange":
      return summarizeOperation({
        request: { case: "requestDeleteRange", value: fromBinary(deleteRange.input, message) },
      });
    case "/etcdserverpb.KV/Txn":
      return summarizeOperation({ request: { case: "requestTxn", value: fromBinary(txn.input, message, ANY_DEPTH) } });
    case "/etcdserverpb.Lease/LeaseGrant":
      return { ttlsSeconds: [fromBinary(Lease.method.leaseGrant.input, message).TTL] };
    case "/keelsonpb.Counters/Increment":
      return summarizeIncrement(new MessageReader(message));
    default:
      return {};
  }
}

function summarizeOperation({ request }: Operation): RequestSummary {
  switch (request?.case) {
    case undefined:
      return {};
    case "requestPut": {
      const { key, ttlSeconds, grantTtlSeconds, barrableTtlSeconds } = request.value;
      return { accesses: [accessOf("write", { key })], ttlsSeconds: [ttlSeconds, grantTtlSeconds, barrableTtlSeconds] };
    }
    case "requestRange":
      return { accesses: [accessOf("read", request.value)] };
    case "requestDeleteRange":
      return { accesses: [accessOf("write", request.value)] };
    case "requestTxn": {
      const { compare = [], success = [], failure = [] } = request.value;
      const parts = [...success, ...failure].map(summarizeOperation);
      return {
        accesses: [...compare.map((each) => accessOf("read", each)), ...parts.flatMap(({ accesses = [] }) => accesses)],
        ttlsSeconds: parts.flatMap(({ ttlsSeconds = [] }) => ttlsSeconds),
        operations: success,
      };
    }
  }
}

function summarizeIncrement(reader: MessageReader): RequestSummary {
  const accesses: Access[] = [];
  const ttlsSeconds: bigint[] = [];
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === INCREMENT_FIELDS.key) accesses.push(accessOf("write", { key: reader.bytes() }));
    else if (field === INCREMENT_FIELDS.ttlSeconds) ttlsSeconds.push(reader.int64());
    else reader.skip();
  }
  return { accesses, ttlsSeconds };
}

function accessOf(
  kind: Access["kind"],
  { key, rangeEnd }: { readonly key?: Uint8Array | undefined; readonly rangeEnd?: Uint8Array | undefined },
): Access {
  return { kind, key: keyText(key), rangeEnd: keyText(rangeEnd) };
}
