// Leases: granting, renewing in the background, and revoking.
import { create } from "@bufbuild/protobuf";
import { type RpcCode, RpcError } from "../protocol/etcd/index.ts";
import {
  LeaseKeepAliveRequestSchema,
  type LeaseKeepAliveResponse,
  Lease as LeaseService,
} from "../protocol/etcd/proto/index.ts";
import { UNNEEDED } from "./abort.ts";
import { checkLeniently, checkValue, type Identified, idOf, is, signalOf, warnOnce } from "./arguments.ts";
import type { CallOptions, Cancellable, Connection } from "./connection/connection.ts";
import type { Token } from "./connection/sign-in.ts";
import { errorNameOf, etcdTextOf } from "./error-names.ts";
import { closedError, IndeterminateError, rpcErrorOf } from "./errors.ts";
import { StreamError } from "./grpc/call-stream.ts";
import { LeaseExpiry } from "./lease-expiry.ts";
import { performance } from "./real-time.ts";
import { expectAnswer, within } from "./within.ts";

export interface LeaseTime {
  /** The remaining time; -1 if there is no such lease. */
  readonly ttlSeconds: number;
  readonly grantedTtlSeconds: number;
  /** The attached keys, if they were requested. */
  readonly keys: readonly Uint8Array[];
}

/** A lease as of its last grant or renewal. */
export interface RenewedLease {
  readonly id: bigint;
  readonly ttlSeconds: number;
  /** The `performance.now` at which that request was sent. The member starts the TTL later, never earlier. */
  readonly askedMs: number;
}

/** A lease is renewed when this share of its TTL has passed. */
const RENEWAL_SHARE = 1 / 3;
const RETRY_PAUSE_MS = 100;
/** The codes of a refused renewal that are no reason to switch members: every member would send the same. */
const REFUSALS: readonly RpcCode[] = ["not-found", "permission-denied", "unauthenticated"];

/** Whether a member has refused a request because its lease doesn't exist. */
export function isLeaseMissing(error: unknown): boolean {
  return errorNameOf(error) === "lease-not-found";
}

/** Whether a member has refused to grant a lease because its id is taken. */
export function isLeaseTaken(error: unknown): boolean {
  return errorNameOf(error) === "lease-exists";
}

/**
 * @internal Renews a lease once. Rejects with RpcError "not-found" if there is no such lease.
 *
 * A member reads a connection in order, so the request may wait behind thousands of earlier calls. If its answer is
 * late, it is also sent on a second connection. The first answer counts.
 */
export async function renewLease(
  connection: Connection,
  id: bigint,
  { timeoutMs }: { readonly timeoutMs: number },
): Promise<LeaseKeepAliveResponse> {
  const { promise, resolve, reject } = Promise.withResolvers<LeaseKeepAliveResponse>();
  requestRenewal(connection, id, { timeoutMs, bypass: false }).then(resolve, reject);
  const answered = expectAnswer(connection.lateAfterMs, () => {
    // The first request reports failures.
    requestRenewal(connection, id, { timeoutMs, bypass: true }).then(resolve, () => undefined);
  });
  return await promise.finally(answered);
}

async function requestRenewal(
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
    if (response.TTL <= 0n) throw new RpcError("not-found", etcdTextOf("lease-not-found"));
    return response;
  } catch (error) {
    if (!(error instanceof RpcError) || !REFUSALS.includes(error.code)) connection.moveOn(endpoint);
    throw error;
  } finally {
    answered();
    stream.destroy();
  }
}

/**
 * @internal Renews a lease after each third of its TTL, switching members if necessary, and yields each response. Ends
 * when `signal` is aborted or the connection is closed. Throws RpcError "not-found" if the lease is gone, or expires
 * before a renewal succeeds.
 */
export async function* renewals(
  connection: Connection,
  lease: RenewedLease & { readonly signal: AbortSignal },
): AsyncGenerator<LeaseKeepAliveResponse, void, undefined> {
  for await (const { response } of keptAlive(connection, lease)) yield response;
}

interface Renewal {
  readonly response: LeaseKeepAliveResponse;
  /** When the request was sent. */
  readonly askedMs: number;
}

async function* keptAlive(
  connection: Connection,
  { id, ttlSeconds, askedMs, signal }: RenewedLease & { readonly signal: AbortSignal },
): AsyncGenerator<Renewal, void, undefined> {
  let ttlMs = ttlSeconds * 1000;
  let expiresMs = askedMs + ttlMs;
  // The TTL counts from the request, so a slow grant leaves less time until the first renewal.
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
    nextMs = renewal === undefined ? performance.now() + RETRY_PAUSE_MS : renewal.askedMs + ttlMs * RENEWAL_SHARE;
  }
}

/**
 * One attempt, after those of leases that expire sooner. Undefined if it failed, the lease has expired, or a signal was
 * aborted.
 */
async function renewOnce(
  connection: Connection,
  id: bigint,
  { timeoutMs, expiresMs, signals }: { timeoutMs: number; expiresMs: number; signals: readonly AbortSignal[] },
): Promise<Renewal | undefined> {
  const slot = await connection.limiters.renewals.acquire({ deadlineMs: expiresMs, signals });
  if (slot === undefined) return undefined;
  const askedMs = performance.now();
  let token: Token | undefined;
  try {
    if (signals.some(({ aborted }) => aborted)) return undefined;
    token = connection.token();
    const response = await within(renewLease(connection, id, { timeoutMs }), { timeMs: expiresMs, signals });
    return response && { response, askedMs };
  } catch (error) {
    connection.refusesToken(error, token); // the next attempt signs in again
    if (error instanceof RpcError && error.code !== "not-found") return undefined;
    throw error;
  } finally {
    slot[Symbol.dispose]();
  }
}

export interface GrantOptions extends Pick<CallOptions, "signal" | "timeoutMs"> {
  readonly ttlSeconds: number;
  /** 0n or undefined: a random id. */
  readonly id?: bigint | undefined;
}

export interface LeaseOptions extends Cancellable {
  /** The id of the new lease. Default: a random one. */
  readonly id?: Identified | undefined;
}

/**
 * The checked arguments of a method that grants a lease. TTLs are whole seconds; rounding up never ends a lease early.
 */
export function grantOptionsOf(method: string, ttlSeconds: number, options: LeaseOptions): GrantOptions {
  checkValue(method, "ttlSeconds", ttlSeconds, is.seconds);
  checkLeniently(method, options, { id: is.id, signal: is.signal });
  return {
    ttlSeconds: Math.ceil(Number(ttlSeconds)),
    id: idOf(method, "id", options.id ?? 0n),
    signal: options.signal,
  };
}

/** A lease that is renewed needs no long TTL, and other lock libraries count in milliseconds. */
export function warnOfMilliseconds(ttlSeconds: number): void {
  if (ttlSeconds < 1000 || ttlSeconds % 1000 !== 0) return;
  warnOnce(
    `ttlSeconds is ${ttlSeconds}, so a lock or lease outlives a crash by ${Math.round(ttlSeconds / 60)} minutes`,
    () => `; if that is in milliseconds, pass ${ttlSeconds / 1000}`,
  );
}

/** Grants a lease. Its TTL counts from the first request that may have been applied. */
export async function requestLease(
  connection: Connection,
  { ttlSeconds, id: chosen = 0n, ...call }: GrantOptions,
): Promise<RenewedLease> {
  const id = chosen === 0n ? randomLeaseId() : chosen;
  const askedMs = performance.now();
  const request = { TTL: BigInt(ttlSeconds), ID: id };
  try {
    const { TTL } = await connection.unary(LeaseService.method.leaseGrant, request, {
      ...call,
      kind: "idempotent write",
    });
    return { id, ttlSeconds: Number(TTL), askedMs };
  } catch (error) {
    // The lease exists because an earlier attempt was applied, whose answer was lost.
    const isOurs = error instanceof IndeterminateError && isLeaseTaken(error);
    if (!isOurs) throw error;
    return { id, ttlSeconds, askedMs };
  }
}

/** Positive, like the ids that servers choose. */
export function randomLeaseId(): bigint {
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
  /** @internal False while a contender's put has yet to grant it (recipes/contender-put.ts). */
  isGranted = false;
  /** @internal A put that grants it has had no answer, and may still arrive. So a revocation must bar the id. */
  mayBeGrantedLate = false;

  /** @internal Without `askedMs`, the lease doesn't exist yet, and `granted` must follow. */
  constructor(
    connection: Connection,
    { id, ttlSeconds, askedMs }: Omit<RenewedLease, "askedMs"> & Partial<RenewedLease>,
  ) {
    this.#connection = connection;
    this.id = id;
    this.ttlSeconds = ttlSeconds;
    if (askedMs !== undefined) this.granted({ ttlSeconds, askedMs });
  }

  /** @internal Begins to renew it. The cluster may have raised its TTL. */
  granted({ ttlSeconds, askedMs }: Omit<RenewedLease, "id">): void {
    Object.assign(this, { ttlSeconds, isGranted: true });
    this.#expiry.extend(askedMs, ttlSeconds * 1000);
    this.#keepAlive({ id: this.id, ttlSeconds, askedMs }).catch((error: unknown) => this.#expiry.end(error));
  }

  /**
   * @internal Grants a lease. The client always chooses the id, so the request can be retried when a member fails.
   * Rejects as other writes do.
   */
  static async grant(connection: Connection, options: GrantOptions): Promise<KeptLease> {
    return new KeptLease(connection, await requestLease(connection, options));
  }

  /**
   * Aborted with an RpcError when the lease is lost: another client may hold its locks by now. Also aborted when the
   * client is closed, because renewals stop. Not aborted by `revoke`.
   */
  get lost(): AbortSignal {
    return this.#expiry.signal;
  }

  /** @internal Stops renewing, and aborts `lost`: what the lease protected is gone. */
  lose(reason: RpcError): void {
    this.close();
    this.#expiry.end(reason);
  }

  /** @internal Makes `client.close()` revoke the lease, until the returned function is called. */
  revokeAtClose(): () => void {
    const request = revocationOf(this.id, { bars: !this.isGranted || this.mayBeGrantedLate });
    return this.#connection.atClose(LeaseService.method.leaseRevoke, request);
  }

  /**
   * Ends the lease and deletes its keys. A lease that is gone is no error.
   * @throws RpcError in an outage, or after a refusal.
   * @throws IndeterminateError if it may have ended. If it has not, it expires after its TTL.
   */
  async revoke(options: Cancellable = {}): Promise<void> {
    const signal = signalOf("lease.revoke", options);
    this.detach();
    const cancelCleanup = this.revokeAtClose(); // closing the client ends the call in flight
    await revokeLease(this.#connection, this.id, { signal, bars: this.mayBeGrantedLate }).finally(cancelCleanup);
  }

  /** @internal Stops renewing, and reports no loss from now on. */
  detach(): void {
    this.close();
    this.#expiry.release();
  }

  /** Stops renewing. The lease expires after its TTL. Never throws. */
  close(): void {
    this.#end.abort(UNNEEDED);
  }

  /**
   * Revokes it.
   * @throws What `revoke` throws.
   */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.revoke();
  }

  async #keepAlive(lease: RenewedLease): Promise<void> {
    for await (const { askedMs, response } of keptAlive(this.#connection, { ...lease, signal: this.#end.signal })) {
      // A loss that was reported after an event-loop stall is final. A revoked lease must not get a new deadline.
      if (this.lost.aborted || this.#end.signal.aborted) return;
      this.#expiry.extend(askedMs, Number(response.TTL) * 1000);
    }
    if (!this.#end.signal.aborted) throw closedError(this.#connection.ended);
  }
}

interface Barring {
  /** For a minute, no put can grant the id. etcd and cluster versions below 6 ignore this. */
  readonly bars?: boolean;
}

function revocationOf(id: bigint, { bars }: Barring): { readonly ID: bigint; readonly bar?: boolean } {
  return bars === true ? { ID: id, bar: true } : { ID: id };
}

/**
 * Revokes a lease, unless it is gone already. Retried until a member answers: otherwise the waiters of a lock would
 * wait for the whole TTL.
 */
export async function revokeLease(connection: Connection, id: bigint, options: Cancellable & Barring): Promise<void> {
  const call = { kind: "idempotent write", signal: options.signal } as const;
  try {
    await connection.unary(LeaseService.method.leaseRevoke, revocationOf(id, options), call);
  } catch (error) {
    if (!(error instanceof RpcError) || error.code !== "not-found") throw error;
  }
}
