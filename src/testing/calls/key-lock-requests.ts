// Finds the acquisitions and releases of hand-made locks in an application's completed requests, so that it doesn't
// matter which client method sent them.
import { fromBinary, type MessageShape } from "@bufbuild/protobuf";
import { type Comparison, compare, KV, Lease, type Operation } from "../../client/index.ts";
import type { Incarnation } from "../../lab/engine/index.ts";
import type { KeyLocks } from "./key-locks.ts";

const { put, deleteRange, txn } = KV.method;
const { leaseGrant, leaseRevoke } = Lease.method;

/** Disables the decoder's depth limit, so that the member, not this observer, rejects a deeply nested transaction. */
export const ANY_DEPTH = { recursionLimit: Number.POSITIVE_INFINITY };

interface Exchange {
  readonly path: string;
  readonly request: Uint8Array;
  readonly response: Uint8Array;
}

/** An operation that the cluster has executed. */
interface ExecutedOperation {
  readonly request: Operation["request"];
  readonly txnResponse?: MessageShape<typeof txn.output> | undefined;
  /** The keys that the enclosing transactions found absent. */
  readonly absentKeys?: readonly string[];
}

export function noteExchange(locks: KeyLocks, app: Incarnation, { path, request, response }: Exchange): void {
  switch (path) {
    case "/etcdserverpb.KV/Put":
      return noteOperation(locks, app, { request: { case: "requestPut", value: fromBinary(put.input, request) } });
    case "/etcdserverpb.KV/DeleteRange":
      return locks.noteDeletion(app, keyText(fromBinary(deleteRange.input, request).key));
    case "/etcdserverpb.KV/Txn":
      return noteOperation(locks, app, {
        request: { case: "requestTxn", value: fromBinary(txn.input, request, ANY_DEPTH) },
        txnResponse: fromBinary(txn.output, response, ANY_DEPTH),
      });
    case "/etcdserverpb.Lease/LeaseGrant": {
      const { ID, TTL } = fromBinary(leaseGrant.output, response);
      return locks.noteGrant(ID, TTL);
    }
    case "/etcdserverpb.Lease/LeaseRevoke":
      return locks.noteRevocation(app, fromBinary(leaseRevoke.input, request).ID);
  }
}

export function keyText(key: string | Uint8Array = ""): string {
  return Buffer.from(key).toString();
}

function noteOperation(
  locks: KeyLocks,
  app: Incarnation,
  { request, txnResponse, absentKeys = [] }: ExecutedOperation,
): void {
  if (request?.case === "requestPut") {
    const { ttlSeconds, lease } = request.value;
    const key = keyText(request.value.key);
    locks.noteWrite(app, { key, ttlSeconds, lease, isCreation: absentKeys.includes(key) });
  } else if (request?.case === "requestDeleteRange") {
    locks.noteDeletion(app, keyText(request.value.key));
  } else if (request?.case === "requestTxn" && txnResponse !== undefined) {
    const { compare: conditions = [], success = [], failure = [] } = request.value;
    const { succeeded, responses } = txnResponse;
    const foundAbsent = conditions.filter((each) => showsAbsence(each, succeeded)).map(({ key }) => keyText(key));
    for (const [position, operation] of (succeeded ? success : failure).entries()) {
      const response = responses[position]?.response;
      noteOperation(locks, app, {
        request: operation.request,
        txnResponse: response?.case === "responseTxn" ? response.value : undefined,
        absentKeys: [...absentKeys, ...foundAbsent],
      });
    }
  }
}

/** The version, the revisions and the lease of an absent key all compare as 0. */
const IF_ABSENT = [compare.version("key", "=", 0), compare.version("key", "<", 1)];
const IF_PRESENT = [compare.version("key", "!=", 0), compare.version("key", ">", 0)];

function showsAbsence({ result, targetUnion }: Comparison, succeeded: boolean): boolean {
  const forms = succeeded ? IF_ABSENT : IF_PRESENT;
  return forms.some((form) => form.result === result && form.targetUnion?.value === targetUnion?.value);
}
