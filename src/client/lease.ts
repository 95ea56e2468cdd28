// Leases, and keeping one alive.
import { create } from "@bufbuild/protobuf";
import { type RpcCode, RpcError } from "../protocol/etcd/index.ts";
import {
  LeaseKeepAliveRequestSchema,
  type LeaseKeepAliveResponse,
  Lease as LeaseService,
} from "../protocol/etcd/proto/index.ts";
import type { CallOptions, Connection } from "./connection/connection.ts";
import { rpcErrorOf } from "./errors.ts";
import { StreamError } from "./grpc/call-stream.ts";
import { LeaseExpiry } from "./lease-expiry.ts";
import { performance } from "./real-time.ts";
import { expectAnswer, within } from "./within.ts";

export interface LeaseTime {
  /** Seconds left; -1: there is no such lease. */
  readonly ttlSeconds: number;
  readonly grantedTtlSeconds: number;
  /** The keys attached to it; only if asked for. */
  readonly keys: readonly Uint8Array[];
}

/** A lease as it was granted or renewed last. */
export interface RenewedLease {
  readonly id: bigint;
  readonly ttlSeconds: number;
  /** When that was asked for, a time of performance.now(): the member's clock starts later, never earlier. */
  readonly askedMs: number;
}

/** A lease is renewed when this part of its time has passed. */
const RENEWAL_SHARE = 1 / 3;
const PAUSE_MS = 100;
/** Every member would answer a renewal so. */
const REFUSALS: readonly RpcCode[] = ["not-found", "permission-denied", "unauthenticated"];
const ALREADY_EXISTS = "etcdserver: lease already exists";

/**
 * Asks for a lease's time to begin anew, once. Rejects with RpcError "not-found" if there is no such lease.
 *
 * A member reads a connection in order, so the request may wait behind thousands of calls that were sent before it. If its answer is late, it is
 * also sent on a second connection. The first answer counts.
 */
export async function renewLease(
  connection: Connection,
  id: bigint,
  { timeoutMs }: { readonly timeoutMs: number },
): Promise<LeaseKeepAliveResponse> {
  const { promise, resolve, reject } = Promise.withResolvers<LeaseKeepAliveResponse>();
  askRenewal(connection, id, { timeoutMs, bypass: false }).then(resolve, reject);
  const answered = expectAnswer(connection.lateAfterMs, () => {
    askRenewal(connection, id, { timeoutMs, bypass: true }).then(resolve, () => undefined); // the first request reports failures
  });
  return await promise.finally(answered);
}

async function askRenewal(
  connection: Connection,
  id: bigint,
  { timeoutMs, bypass }: { readonly timeoutMs: number; readonly bypass: boolean },
): Promise<LeaseKeepAliveResponse> {
  const { stream, endpoint } = await connection.duplex(LeaseService.method.leaseKeepAlive, {
    requireLeader: true,
    owesAnswer: true,
    bypass,
  });
  const answered = expectAnswer(timeoutMs, () => stream.cancel());
  try {
    stream.write(create(LeaseKeepAliveRequestSchema, { ID: id }));
    const response = await new Promise<LeaseKeepAliveResponse>((resolve, reject) => {
      stream.once("data", resolve);
      stream.on("error", (error) => reject(error instanceof StreamError ? rpcErrorOf(error) : error));
      stream.once("end", () => reject(new RpcError("unavailable", "the stream ended without an answer")));
    });
    if (response.TTL <= 0n) throw new RpcError("not-found", "etcdserver: requested lease not found");
    return response;
  } catch (error) {
    if (!(error instanceof RpcError) || !REFUSALS.includes(error.code)) connection.moveOn(endpoint);
    throw error;
  } finally {
    answered();
    stream.cancel();
  }
}

/**
 * Renews a lease, just granted or renewed, whenever a third of its time has passed, at another member if need be, and yields each answer.
 * Ends when `signal` is aborted or the connection closed; throws RpcError "not-found" when the lease is gone, or has expired before it
 * could be renewed.
 */
export async function* renewals(
  connection: Connection,
  lease: RenewedLease & { readonly signal: AbortSignal },
): AsyncGenerator<LeaseKeepAliveResponse, void, undefined> {
  for await (const { response } of keptAlive(connection, lease)) yield response;
}

interface Renewal {
  readonly response: LeaseKeepAliveResponse;
  /** When it was asked for. */
  readonly askedMs: number;
}

async function* keptAlive(
  connection: Connection,
  { id, ttlSeconds, askedMs, signal }: RenewedLease & { readonly signal: AbortSignal },
): AsyncGenerator<Renewal, void, undefined> {
  let ttlMs = ttlSeconds * 1000;
  let expiresMs = askedMs + ttlMs;
  // Whoever waited for the grant has less time until the first renewal.
  let nextMs = askedMs + ttlMs * RENEWAL_SHARE;
  const signals = [signal, connection.ended];
  for (;;) {
    await within(undefined, { timeMs: Math.min(nextMs, expiresMs), signals });
    if (signals.some(({ aborted }) => aborted)) return;
    const timeoutMs = Math.min(connection.requestTimeoutMs, Math.max(500, ttlMs * RENEWAL_SHARE));
    const renewal = await renewOnce(connection, id, { timeoutMs, expiresMs, signals });
    if (renewal !== undefined) {
      ttlMs = Number(renewal.response.TTL) * 1000;
      expiresMs = renewal.askedMs + ttlMs;
      yield renewal;
    } else if (performance.now() >= expiresMs) {
      throw new RpcError("not-found", "the lease expired before it was renewed");
    }
    nextMs = renewal === undefined ? performance.now() + PAUSE_MS : renewal.askedMs + ttlMs * RENEWAL_SHARE;
  }
}

/** One try, after those of leases that expire sooner. Undefined: it failed, the lease has expired, or a signal was aborted. */
async function renewOnce(
  connection: Connection,
  id: bigint,
  { timeoutMs, expiresMs, signals }: { timeoutMs: number; expiresMs: number; signals: readonly AbortSignal[] },
): Promise<Renewal | undefined> {
  using slot = await connection.pacers.renewals.acquire({ deadlineMs: expiresMs, signals });
  if (slot === undefined || signals.some(({ aborted }) => aborted)) return undefined;
  const askedMs = performance.now();
  try {
    const response = await within(renewLease(connection, id, { timeoutMs }), { timeMs: expiresMs, signals });
    return response && { response, askedMs };
  } catch (error) {
    connection.refusesToken(error); // the next try signs in anew
    if (error instanceof RpcError && error.code !== "not-found") return undefined;
    throw error;
  }
}

export interface GrantOptions extends Pick<CallOptions, "signal" | "timeoutMs"> {
  readonly ttlSeconds: number;
  /** 0n: any. */
  readonly id?: bigint | undefined;
}

/** A lease as it is granted. Its time counts from the first request that may have been carried out. */
export async function requestLease(
  connection: Connection,
  { ttlSeconds, id: chosen = 0n, ...call }: GrantOptions,
): Promise<RenewedLease> {
  const id = chosen === 0n ? randomId() : chosen;
  const askedMs = performance.now();
  const request = { TTL: BigInt(ttlSeconds), ID: id };
  try {
    const { TTL } = await connection.unary(LeaseService.method.leaseGrant, request, {
      ...call,
      kind: "idempotent write",
    });
    return { id, ttlSeconds: Number(TTL), askedMs };
  } catch (error) {
    // It exists because an earlier try, of which no answer came, was carried out.
    const isOurs = error instanceof RpcError && error.message === ALREADY_EXISTS && error.cause !== undefined;
    if (!isOurs) throw error;
    return { id, ttlSeconds, askedMs };
  }
}

/** Positive, as those are that servers choose. */
function randomId(): bigint {
  const [random = 0n] = crypto.getRandomValues(new BigUint64Array(1));
  return (random >> 1n) | 1n;
}

/** A lease that is kept alive until it is revoked or closed. */
export class KeptLease implements AsyncDisposable {
  readonly id: bigint;
  readonly ttlSeconds: number;
  readonly #connection: Connection;
  readonly #end = new AbortController();
  readonly #expiry = new LeaseExpiry();

  constructor(connection: Connection, lease: RenewedLease) {
    this.#connection = connection;
    this.id = lease.id;
    this.ttlSeconds = lease.ttlSeconds;
    this.#expiry.extend(lease.askedMs, lease.ttlSeconds * 1000);
    this.#keepAlive(lease).catch((error: unknown) => this.#expiry.end(error));
  }

  /**
   * A new lease. `id`: chosen by the program, else at random; so the request can be repeated when a member fails. Rejects as the client's
   * writes do.
   */
  static async grant(connection: Connection, options: GrantOptions): Promise<KeptLease> {
    return new KeptLease(connection, await requestLease(connection, options));
  }

  /**
   * Aborted when the lease is lost: what was held under it may be somebody else's by now. Its reason is the RpcError. Also aborted when the client
   * is closed, which renews nothing any more; not when the lease is revoked.
   */
  get lost(): AbortSignal {
    return this.#expiry.signal;
  }

  /** Tells whoever looks at `lost` that what was held under the lease is gone. Renews it no more. */
  lose(reason: RpcError): void {
    this.close();
    this.#expiry.end(reason);
  }

  /** Has `client.close()` end the lease, until the function that is given back is called. */
  revokeAtClose(): () => void {
    return this.#connection.atClose(LeaseService.method.leaseRevoke, { ID: this.id });
  }

  /** Ends the lease and deletes its keys. */
  async revoke({ signal }: { readonly signal?: AbortSignal | undefined } = {}): Promise<void> {
    this.close();
    this.#expiry.release();
    await revokeLease(this.#connection, this.id, { signal });
  }

  /** Renews it no more; it ends by itself when its time is over. */
  close(): void {
    this.#end.abort();
  }

  /** Revokes it. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.revoke();
  }

  async #keepAlive(lease: RenewedLease): Promise<void> {
    for await (const { askedMs, response } of keptAlive(this.#connection, { ...lease, signal: this.#end.signal })) {
      // After a standstill the program has been told, and may not be told otherwise; what was given back is not lost later.
      if (this.lost.aborted || this.#end.signal.aborted) return;
      this.#expiry.extend(askedMs, Number(response.TTL) * 1000);
    }
    if (!this.#end.signal.aborted) throw new RpcError("cancelled", "the client is closed");
  }
}

/** Ends a lease; one that is gone is as good. Repeated until a member has answered: whoever waits for its keys to go should not wait for its time. */
async function revokeLease(
  connection: Connection,
  id: bigint,
  { signal }: { readonly signal?: AbortSignal | undefined },
): Promise<void> {
  try {
    await connection.unary(LeaseService.method.leaseRevoke, { ID: id }, { kind: "idempotent write", signal });
  } catch (error) {
    if (!(error instanceof RpcError) || error.code !== "not-found") throw error;
  }
}
