// Password hashing and verification, with a short-lived cache.
//
// 500 clients of one user would need 30 s of bcrypt to start. So a correct password is cached while sign-ins are
// pending, and further attempts with it need no hash.
//
// The cache must not make guessing cheaper. If it were consulted on arrival, a guess without an immediate response
// would be known to be wrong, and could be cancelled at no cost. So an attempt consults it only when it leaves the
// queue. A miss always costs a whole hash, during which no other attempt for that name leaves the queue.

import { createHmac } from "node:crypto";
import type { Clock, Timer } from "../../../base/index.ts";
import { RpcError } from "../../../protocol/etcd/index.ts";
import type { User } from "../../auth/index.ts";
import type { Scheduler } from "../scheduler.ts";
import { type Call, cancelledError } from "../service.ts";
import { type PendingSignIn, SignInQueue } from "./sign-in-queue.ts";

/** bcrypt ignores any further bytes. */
export const PASSWORD_BYTES_MAX = 72;
/** The number of characters in a hash after the version and the cost. */
const SALT_AND_HASH_LENGTH = 53;
/** Version, cost from 4 to 31, salt and hash. */
const BCRYPT_HASH = /^\$2[aby]\$(0[4-9]|[12]\d|3[01])\$[./A-Za-z\d]{53}$/;
/** Short, because a digest in a memory dump is much easier to attack than a bcrypt hash. */
const CACHED_MS_MAX = 10_000;
const DIGEST_KEY_BYTES = 32;

type Users = readonly Pick<User, "passwordHash">[];

interface Attempt extends PendingSignIn {
  readonly password: string;
  /** The user's hash, or the decoy. */
  readonly passwordHash: string;
  readonly result: PromiseWithResolvers<boolean>;
}

/** bcrypt, off the event loop. */
export interface PasswordHasher {
  /** The number of hashes that can run at once. */
  readonly concurrency: number;
  hash(password: string, cost: number): Promise<string>;
  verify(password: string, passwordHash: string): Promise<boolean>;
}

/** The part of ApiHost that passwords need. */
interface PasswordsHost {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly hasher: PasswordHasher;
  readonly randomBytes: (length: number) => Uint8Array;
}

export class Passwords {
  private readonly cost: number;
  private readonly host: PasswordsHost;
  private readonly queue = new SignInQueue<Attempt>();
  /** The names whose passwords are being hashed: one attempt per name at a time. */
  private readonly namesInProgress = new Set<string>();
  /**
   * Digests of recently verified passwords, with their expiry timers. A digest covers the stored hash, so a new
   * password invalidates it.
   */
  private readonly cached = new Map<string, Timer>();
  private readonly digestKey: Uint8Array;
  /** The hash for unknown users, and the list that it was computed from. Each change of users creates a new list. */
  private decoy: { readonly users: Users; readonly passwordHash: string } | undefined;

  constructor(host: PasswordsHost, { cost }: { readonly cost: number }) {
    this.cost = cost;
    this.host = host;
    this.digestKey = host.randomBytes(DIGEST_KEY_BYTES);
  }

  /** Waits for the hashes in progress, but not for pending sign-ins. */
  hash(password: string): Promise<string> {
    if (Buffer.byteLength(password) > PASSWORD_BYTES_MAX) {
      throw new RpcError("invalid-argument", `bcrypt: password length exceeds ${PASSWORD_BYTES_MAX} bytes`);
    }
    return this.host.hasher.hash(password, this.cost);
  }

  /**
   * Whether this is the user's password; false if there is no hash. That case takes as long as the costliest hash of
   * `users`, so timing doesn't reveal which users exist. Rejects with RpcError if the queue is full, or if `call` is
   * cancelled while it is queued.
   */
  async verify(
    name: string,
    { passwordHash = "", users }: { readonly passwordHash: string | undefined; readonly users: Users },
    password: string,
    call?: Pick<Call, "client" | "requestBytes" | "onCancel">,
  ): Promise<boolean> {
    const { client = "", requestBytes = 0 } = call ?? {};
    const decoy = this.decoyFor(users);
    const attempt: Attempt = {
      name,
      address: client.replace(/:\d+$/, ""),
      connection: client,
      requestBytes,
      password,
      passwordHash: passwordHash || decoy,
      result: Promise.withResolvers(),
    };
    this.queue.add(attempt)?.result.reject(new RpcError("resource-exhausted", "etcdserver: too many requests"));
    call?.onCancel(() => {
      if (this.queue.remove(attempt)) attempt.result.reject(cancelledError());
    });
    this.serveQueue();
    return (await attempt.result.promise) && passwordHash !== "";
  }

  private serveQueue(): void {
    const { clock, scheduler, hasher } = this.host;
    while (this.namesInProgress.size < hasher.concurrency) {
      const attempt = this.queue.take(({ name }) => !this.namesInProgress.has(name));
      if (attempt === undefined) break;
      const digest = createHmac("sha256", this.digestKey)
        .update(attempt.passwordHash)
        .update(attempt.password)
        .digest("base64");
      if (this.cached.has(digest)) attempt.result.resolve(true);
      else this.check(attempt, digest).then(attempt.result.resolve, attempt.result.reject);
      // Each selection reads the whole queue, so a full one would stall the event loop for 0.3 s.
      if (!scheduler.hasTime()) return clock.nextTurn(() => this.serveQueue());
    }
    if (this.namesInProgress.size > 0) return;
    for (const expiry of this.cached.values()) expiry.cancel();
    this.cached.clear();
  }

  private async check({ name, password, passwordHash }: Attempt, digest: string): Promise<boolean> {
    this.queue.nextRule();
    this.namesInProgress.add(name);
    try {
      if (!(await this.host.hasher.verify(password, passwordHash))) return false;
      this.cached.get(digest)?.cancel(); // two users may have the same hash
      this.cached.set(
        digest,
        this.host.clock.after(CACHED_MS_MAX, () => this.cached.delete(digest)),
      );
      return true;
    } finally {
      this.namesInProgress.delete(name);
      this.serveQueue();
    }
  }

  /** A hash that matches no known password. */
  private decoyFor(users: Users): string {
    if (this.decoy?.users !== users) {
      const cost = users.reduce((most, { passwordHash }) => Math.max(most, costOf(passwordHash)), 0) || this.cost;
      this.decoy = { users, passwordHash: `$2a$${String(cost).padStart(2, "0")}$${".".repeat(SALT_AND_HASH_LENGTH)}` };
    }
    return this.decoy.passwordHash;
  }
}

/** Decodes a request's `hashedPassword` from base64. Throws RpcError if it is not a bcrypt hash. */
export function decodePasswordHash(hashedPassword: string): string {
  const passwordHash = Buffer.from(hashedPassword, "base64").toString("latin1");
  if (BCRYPT_HASH.test(passwordHash)) return passwordHash;
  throw new RpcError("invalid-argument", "etcdserver: hashedPassword is not a bcrypt hash in base64");
}

/** Returns the bcrypt cost of a hash, or 0 if there is no hash. */
function costOf(passwordHash = ""): number {
  return Number(/^\$2\w?\$(\d\d)\$/.exec(passwordHash)?.[1] ?? 0);
}
