// Generates random auth sequences. Each creates a few users and roles, and then makes requests of all kinds as those
// users.
import { Prng } from "../../../src/base/index.ts";
import type { AnyMessage, Message } from "../../support/wire/messages.ts";
import type { RequestOf, Rpc } from "../../support/wire/rpcs.ts";
import { type Call, type Caller, ENDS, KEYS, type Operation, OperationGenerator } from "./operations.ts";

/** The only user who may have no password. Setting one would fail on Keelson, whereas etcd ignores it. */
const CERTIFICATE_USER = "cat";
const USERS = ["root", "ann", "ben", CERTIFICATE_USER];
const ROLES = ["root", "r1", "r2", "r3"];
const PASSWORDS = ["1", "2"];
/** The probability that a request after the setup changes users or roles. */
const CHANGES = 0.25;

const AS_ROOT: Caller = { user: "root", token: "latest" };

/** Generates a random sequence, which is deterministic for a given seed. Its setup phase enables authentication. */
export function randomUserSequence(seed: number | string, { length = 60 } = {}): readonly Operation[] {
  const make = new UserGenerator(new Prng(`users/${seed}`));
  const beginning = make.beginning();
  return [...beginning, ...Array.from({ length: Math.max(5, length - beginning.length) }, () => make.operation())];
}

class UserGenerator {
  readonly #prng: Prng;
  readonly #keys: OperationGenerator;
  /** The users that the setup phase creates. */
  readonly #users: readonly string[];

  constructor(prng: Prng) {
    this.#prng = prng;
    this.#keys = new OperationGenerator(prng);
    this.#users = USERS.slice(0, prng.integer({ from: 2, to: USERS.length }));
  }

  beginning(): readonly Operation[] {
    const users = this.#users;
    const roles = ROLES.slice(1, this.#prng.integer({ from: 2, to: ROLES.length }));
    return [
      ...users.map((name): Operation => call("UserAdd", this.#newUser(name))),
      ...roles.map((name): Operation => call("RoleAdd", { name })),
      call("UserGrantRole", { user: "root", role: "root" }),
      ...users.slice(1).map((user): Operation => call("UserGrantRole", { user, role: this.#prng.pick(roles) })),
      ...roles.flatMap((name) => [1, 2].map((): Operation => this.#grant(name))),
      call("LeaseGrant", { ID: 1, TTL: 5000 }),
      ...[0, 1].map((lease): Operation => call("Put", { key: this.#prng.pick(KEYS), value: "1", lease })),
      call("AuthEnable", {}),
      ...users.map((name): Operation => call("Authenticate", { name, password: "1" })),
    ];
  }

  operation(): Exclude<Operation, { kind: "raw" }> {
    if (!this.#prng.chance(CHANGES)) return this.#aboutKeys();
    const change = this.#change();
    // etcd 3.4.23 rejects an Authenticate call that carries an old token.
    if (change.rpc === "Authenticate") return change;
    return { ...change, by: this.#prng.chance(0.8) ? AS_ROOT : this.#caller() };
  }

  /** Generates a KV, lease or watch request from a random user. Watch start revisions are left to the key sequences. */
  #aboutKeys(): Exclude<Operation, { kind: "raw" }> {
    for (;;) {
      const operation = this.#keys.operation();
      if (operation.kind === "raw") continue;
      const by = this.#prng.chance(0.95) ? { by: this.#caller() } : {};
      if (operation.kind === "call") return { ...operation, request: forwards(operation.request), ...by } as Call;
      const { create_request: created } = operation.request;
      if (created === undefined) {
        if (this.#prng.chance(0.5)) return { ...this.#lookAround(), ...by };
        return { kind: "watch", request: { create_request: forwards(this.#range()) }, ...by };
      }
      const { start_revision: _start, watch_id: _id, ...create_request } = created;
      return { kind: "watch", request: { create_request: forwards(create_request) }, ...by };
    }
  }

  /** Calls that need no permission for keys. */
  #lookAround(): Call {
    const user = this.#prng.pick(USERS);
    return this.#prng.pick([
      call("MemberList", {}),
      call("Status", {}),
      call("Alarm", {}),
      call("UserGet", { name: user }),
      call("RoleGet", { role: this.#prng.pick(ROLES) }),
      call("UserList", {}),
      call("RoleList", {}),
    ]);
  }

  #change(): Call {
    const [name, role, password] = [USERS, ROLES, PASSWORDS].map((list) => this.#prng.pick(list)) as [
      string,
      string,
      string,
    ];
    const dice = this.#prng.integer({ from: 0, to: 99 });
    if (dice < 20) return this.#grant(role);
    if (dice < 32) return call("RoleRevokePermission", { role, ...this.#range() });
    if (dice < 44) return call("UserGrantRole", { user: name, role });
    if (dice < 52) return call("UserRevokeRole", { name, role });
    if (dice < 70) return call("Authenticate", { name, password: this.#prng.chance(0.8) ? "1" : password });
    if (dice < 74) return call("UserChangePassword", { name: name === CERTIFICATE_USER ? "ben" : name, password });
    if (dice < 78) return call("UserDelete", { name });
    if (dice < 81) return call("UserAdd", this.#newUser(this.#prng.chance(0.1) ? "" : name));
    if (dice < 87) return call("RoleDelete", { role });
    if (dice < 92) return call("RoleAdd", { name: this.#prng.chance(0.1) ? "" : role });
    if (dice < 95) return call("AuthDisable", {});
    return call("AuthEnable", {});
  }

  #newUser(name: string): Message<"AuthUserAddRequest"> {
    return name === CERTIFICATE_USER && this.#prng.chance(0.4)
      ? { name, options: { no_password: true } }
      : { name, password: "1" };
  }

  #grant(name: string): Call {
    return call("RoleGrantPermission", {
      name,
      perm: { permType: this.#prng.integer({ from: 0, to: 2 }), ...this.#range() },
    });
  }

  /** Returns a single key, a bounded range, an open-ended range or a reversed range. */
  #range(): { readonly key: string; readonly range_end?: string } {
    const key = this.#prng.chance(0.1) ? "\0" : this.#prng.pick(KEYS);
    const range_end = this.#prng.pick(ENDS);
    if (this.#prng.chance(0.3)) return { key };
    const isBackwards = range_end !== "\0" && range_end < key && this.#prng.chance(0.8);
    return isBackwards ? { key: range_end, range_end: key } : { key, range_end };
  }

  #caller(): Caller {
    const dice = this.#prng.integer({ from: 0, to: 19 });
    const token = dice === 0 ? "forged" : dice < 4 ? "first" : "latest";
    return { user: this.#prng.pick(this.#prng.chance(0.9) ? this.#users : USERS), token };
  }
}

/**
 * Replaces every empty or reversed range in a message with a single key. Whether etcd permits such a range depends on
 * the shape of its permission tree, so the result cannot be compared.
 */
function forwards<T extends object>(message: T): T {
  const { key, range_end, ...rest } = message as AnyMessage;
  const entries = Object.entries(rest).map(([field, value]) => [
    field,
    typeof value === "object" ? forwards(value) : value,
  ]);
  const isEmpty = typeof key === "string" && typeof range_end === "string" && range_end !== "\0" && range_end <= key;
  const keys = isEmpty ? { key } : { ...(key !== undefined && { key }), ...(range_end !== undefined && { range_end }) };
  return (
    Array.isArray(message) ? entries.map(([, value]) => value) : { ...keys, ...Object.fromEntries(entries) }
  ) as T;
}

/** Builds a call without a token. */
export function call<R extends Rpc>(rpc: R, request: RequestOf<R>): Call {
  return { kind: "call", rpc, request } as Call;
}
