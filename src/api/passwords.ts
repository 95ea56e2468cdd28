// Passwords, as bcrypt's hashes. Each takes about 60 ms of processor time, on threads of their own: on the event loop it would stop heartbeats.
import { hash, verify } from "@node-rs/bcrypt";
import type { User } from "../auth/index.ts";
import { RpcError } from "./rpc-error.ts";

/** bcrypt ignores what is longer. */
const PASSWORD_BYTES_MAX = 72;
/** In a hash, after the version and the cost. */
const SALT_AND_HASH_LENGTH = 53;
/** Version, cost from 4 to 31, salt and hash. */
const BCRYPT_HASH = /^\$2[aby]\$(0[4-9]|[12]\d|3[01])\$[./A-Za-z\d]{53}$/;
/** Attempts that wait for the threads, of all users together. */
const WAITING_MAX = 200;
/** Attempts that wait for one user name: far fewer, so that one name doesn't lock out the others. */
const WAITING_PER_NAME_MAX = 40;

type Users = readonly Pick<User, "passwordHash">[];

interface Attempts {
  /** The next attempt waits for it, so that nobody tries many passwords at once. */
  latest: Promise<unknown>;
  waiting: number;
}

export class Passwords {
  readonly #cost: number;
  /** By user name, while any wait. */
  readonly #attempts = new Map<string, Attempts>();
  #waiting = 0;
  /** The hash for unknown users, and the users that it was made for: each change of users gives a new list. */
  #decoy: { readonly users: Users; readonly passwordHash: string } | undefined;

  constructor({ cost }: { readonly cost: number }) {
    this.#cost = cost;
  }

  hash(password: string): Promise<string> {
    if (Buffer.byteLength(password) > PASSWORD_BYTES_MAX) {
      throw new RpcError("invalid-argument", `bcrypt: password length exceeds ${PASSWORD_BYTES_MAX} bytes`);
    }
    return hash(password, { cost: this.#cost, version: "2a" }); // the form that etcd writes
  }

  /** Whether this is the user's password; never, if there is no hash. That takes as long as for those of `users` whose hashes cost the most. */
  async isRight(
    name: string,
    { passwordHash, users }: { readonly passwordHash: string | undefined; readonly users: Users },
    password: string,
  ): Promise<boolean> {
    const attempts = this.#attempts.get(name) ?? { latest: Promise.resolve(), waiting: 0 };
    if (this.#waiting >= WAITING_MAX || attempts.waiting >= WAITING_PER_NAME_MAX)
      throw new RpcError("resource-exhausted", "etcdserver: too many requests");
    this.#waiting++;
    attempts.waiting++;
    const decoy = this.#decoyFor(users);
    const attempt = attempts.latest.then(() => verify(password, passwordHash || decoy));
    attempts.latest = attempt.catch(() => undefined); // a failure is that attempt's alone
    this.#attempts.set(name, attempts);
    try {
      return (await attempt) && passwordHash !== undefined && passwordHash !== "";
    } finally {
      this.#waiting--;
      if (--attempts.waiting === 0) this.#attempts.delete(name);
    }
  }

  /** A hash of no known password. */
  #decoyFor(users: Users): string {
    if (this.#decoy?.users !== users) {
      const cost = users.reduce((most, { passwordHash }) => Math.max(most, costOf(passwordHash)), 0) || this.#cost;
      this.#decoy = { users, passwordHash: `$2a$${String(cost).padStart(2, "0")}$${".".repeat(SALT_AND_HASH_LENGTH)}` };
    }
    return this.#decoy.passwordHash;
  }
}

/** The hash in a request's `hashedPassword`, which has it in base64. Throws RpcError if it is not one of bcrypt. */
export function givenHash(hashedPassword: string): string {
  const passwordHash = Buffer.from(hashedPassword, "base64").toString("latin1");
  if (BCRYPT_HASH.test(passwordHash)) return passwordHash;
  throw new RpcError("invalid-argument", "etcdserver: hashedPassword is not a bcrypt hash in base64");
}

/** 0 if there is no hash. */
function costOf(passwordHash = ""): number {
  return Number(/^\$2\w?\$(\d\d)\$/.exec(passwordHash)?.[1] ?? 0);
}
