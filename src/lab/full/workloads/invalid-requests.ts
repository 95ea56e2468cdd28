// Requests that every member must reject. Most include a put of a unique value, so the history reveals a partially
// applied request.
import { type Client, type Operation, op } from "../../../client/index.ts";
import type { CallErrorName } from "../call-errors.ts";

interface Arguments {
  readonly client: Client;
  /** Two keys that the caller may write. */
  readonly key: string;
  readonly other: string;
  readonly uniqueValue: string;
}

type InvalidRequest = readonly [refusal: CallErrorName, send: (request: Arguments) => Promise<unknown>];

const MISSING_LEASE = 2n;
const FUTURE_REVISION = 1_000_000;
const TXN_OPERATIONS_MAX = 128;

export const INVALID_REQUESTS: readonly InvalidRequest[] = [
  ["lease not found", ({ client, key, uniqueValue }) => client.put(key, uniqueValue, { lease: MISSING_LEASE })],
  ["lease not found", afterPut(({ other }) => [op.put(other, "", { lease: MISSING_LEASE })])],
  ["lease not found", afterPut(({ other }) => [op.txn({ do: [op.put(other, "", { lease: MISSING_LEASE })] })])],
  ["key not found", ({ client, key, uniqueValue }) => client.put(`${key}/missing`, uniqueValue, { ignoreLease: true })],
  ["key not found", afterPut(({ key }) => [op.put(`${key}/missing`, "", { ignoreValue: true })])],
  ["future revision", ({ client, key }) => client.get(key, { revision: FUTURE_REVISION })],
  ["future revision", afterPut(({ other }) => [op.get(other, { revision: FUTURE_REVISION })])],
  ["duplicate key", afterPut(({ key }) => [op.put(key, "")])],
  ["duplicate key", afterPut(({ key }) => [op.txn({ do: [op.delete(key, { prefix: true })] })])],
  ["too many operations", afterPut(({ key }) => Array(TXN_OPERATIONS_MAX).fill(op.get(key)))],
  ["key not provided", ({ client, uniqueValue }) => client.put("", uniqueValue)],
  ["value provided", ({ client, key, uniqueValue }) => client.put(key, uniqueValue, { ignoreValue: true })],
  [
    "lease provided",
    ({ client, key, uniqueValue }) => client.put(key, uniqueValue, { ignoreLease: true, lease: MISSING_LEASE }),
  ],
  ["TTL too large", ({ client }) => client.grantLease(10_000_000_000)],
];

/** A transaction that begins with a valid put. */
function afterPut(operations: (request: Arguments) => readonly Operation[]): InvalidRequest[1] {
  return (request) =>
    request.client.txn({ do: [op.put(request.key, request.uniqueValue), ...operations(request)] }).commit();
}
