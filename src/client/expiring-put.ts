// A put with a time to live: it grants a lease for the one key, and never renews it.
import { RpcError } from "../protocol/etcd/index.ts";
import { checkValue, is, type OptionRules, rule } from "./arguments.ts";
import type { Cancellable, Connection } from "./connection/connection.ts";
import { IndeterminateError, isOutage } from "./errors.ts";
import { put } from "./kv/index.ts";
import type { Bytes } from "./kv/key-value.ts";
import { PUT_RULES, type PutOperationOptions, toPutRequest } from "./kv/options.ts";
import type { PutResult } from "./kv/results.ts";
import { grantOptionsOf, requestLease, revokeLease } from "./lease.ts";

export interface ClientPutOptions extends PutOperationOptions, Cancellable {
  /** Deletes the key after this time, unless it is written again. Excludes `lease` and `ignoreLease`. */
  readonly ttlSeconds?: number | undefined;
}

export const CLIENT_PUT_RULES: OptionRules<ClientPutOptions> = {
  ...PUT_RULES,
  ttlSeconds: is.seconds,
  signal: is.signal,
};

/** Some stores take 0 as "never expires", and others as "expires now". */
const POSITIVE = rule("above 0", (value) => Number(value) > 0);

/**
 * If the put is certainly not applied, the lease is revoked. If its outcome is unknown, the lease is left to expire: revoking it would
 * delete a key that the put may have written.
 */
export async function putExpiring(
  connection: Connection,
  { key, value, ttlSeconds }: { readonly key: Bytes; readonly value: Bytes; readonly ttlSeconds: number },
  options: ClientPutOptions,
): Promise<PutResult> {
  const { signal } = options;
  checkValue("client.put", "ttlSeconds", ttlSeconds, POSITIVE);
  if ("id" in options) throw new TypeError("client.put: a lease is an option: put(key, value, { lease })");
  if (options.lease || options.ignoreLease) {
    throw new TypeError("client.put: ttlSeconds grants a new lease, so it excludes lease and ignoreLease");
  }
  const request = toPutRequest(key, value, options);
  const { id } = await requestLease(connection, grantOptionsOf("client.put", ttlSeconds, { signal })).catch(notWritten);
  try {
    return await put(connection, { ...request, lease: id }, { signal });
  } catch (error) {
    if (error instanceof IndeterminateError) throw error;
    const revoked = revokeLease(connection, id, {}).catch(() => undefined); // it expires in any case
    if (!isOutage(error) && signal?.aborted !== true) await revoked;
    throw error;
  }
}

/** Whatever the outcome of the grant, the key wasn't written. */
function notWritten(error: unknown): never {
  if (!(error instanceof IndeterminateError)) throw error;
  throw Object.assign(new RpcError(error.code, error.message), { call: error.call });
}
