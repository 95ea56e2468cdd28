// The model of users, permissions and alarms: the reasons to refuse a command before it reaches the store. It covers the commands that the
// simulator proposes, and throws at any other. It shares no code with db/auth.
import { AssertionError, assert, decodeText } from "../../../base/index.ts";
import type { Attributed, AuthCommand, AuthRefusal } from "../../../db/auth/index.ts";
import type { Command, RequestOp } from "../../../db/mvcc/index.ts";
import type { ClusterCommand, ClusterRefusal, MemberCommandResult } from "../../../db/replica/index.ts";

const ROOT = "root";

export class ModelAccess {
  #isEnabled = false;
  readonly #rolesOfUser = new Map<string, Set<string>>();
  readonly #writableKeysOfRole = new Map<string, Set<string>>();
  /** Members raise it themselves, and no simulated operator disarms it. */
  #isOutOfSpace = false;

  /** The reason to refuse a command of the store, if there is one. */
  refusalOf(command: Command & Attributed): AuthRefusal | ClusterRefusal | undefined {
    if (command.type === "lease-checkpoint") return undefined;
    const needsSpace = command.type === "lease-grant" || mayPut(command);
    return this.#refusalOfPrincipal(command) ?? (this.#isOutOfSpace && needsSpace ? "no-space" : undefined);
  }

  changeAlarm({ action, alarm }: Extract<ClusterCommand, { type: "alarm" }>): void {
    assert(action === "activate" && alarm.type === "nospace", "the model knows the alarm");
    this.#isOutOfSpace = true;
  }

  changeUsers({ change, by }: AuthCommand & Attributed): MemberCommandResult {
    assert(typeof by !== "object", "a simulated user only puts");
    const refused = this.#isEnabled && by === undefined ? "not-signed-in" : this.#change(change);
    return refused === undefined ? { type: "auth" } : { refused };
  }

  #refusalOfPrincipal(command: Command & Attributed): AuthRefusal | undefined {
    const { by } = command;
    if (!this.#isEnabled || by === "cluster") return undefined;
    if (by === undefined) return "not-signed-in";
    assert(command.type === "put", "a simulated user only puts");
    const key = decodeText(command.request.key);
    const roles = [...(this.#rolesOfUser.get(by.name) ?? [])];
    return roles.some((role) => this.#writableKeysOfRole.get(role)?.has(key)) ? undefined : "permission-denied";
  }

  #change(change: AuthCommand["change"]): AuthRefusal | undefined {
    switch (change.type) {
      case "enable": {
        const roles = this.#rolesOfUser.get(ROOT);
        if (roles === undefined) return "root-user-missing";
        if (!roles.has(ROOT)) return "root-role-missing";
        this.#isEnabled = true;
        return undefined;
      }
      case "user-add":
        if (this.#rolesOfUser.has(change.user)) return "user-exists";
        this.#rolesOfUser.set(change.user, new Set());
        return undefined;
      case "role-add":
        if (this.#writableKeysOfRole.has(change.role)) return "role-exists";
        this.#writableKeysOfRole.set(change.role, new Set());
        return undefined;
      case "user-grant": {
        const roles = this.#rolesOfUser.get(change.user);
        if (roles === undefined) return "user-not-found";
        if (change.role !== ROOT && !this.#writableKeysOfRole.has(change.role)) return "role-not-found";
        roles.add(change.role);
        return undefined;
      }
      case "role-grant":
      case "role-revoke": {
        const { type, key, rangeEnd } = change.permission;
        assert(type === "write" && rangeEnd.length === 0, "a simulated permission is to write one key");
        const keys = this.#writableKeysOfRole.get(change.role);
        if (keys === undefined) return "role-not-found";
        if (change.type === "role-revoke") return keys.delete(decodeText(key)) ? undefined : "permission-not-granted";
        keys.add(decodeText(key));
        return undefined;
      }
      default:
        throw new AssertionError(`the model knows ${change.type}`);
    }
  }
}

/** Whether it has a put, in any branch. */
function mayPut(command: Command | RequestOp): boolean {
  if (command.type !== "txn") return command.type === "put";
  return [...command.request.success, ...command.request.failure].some(mayPut);
}
