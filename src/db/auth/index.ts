// Users, roles and permissions, as a pure function of the log. A command's permission is checked where it is applied.
export { type Access, accessesOf, readOf } from "./accesses.ts";
export {
  type Attributed,
  type AuthChange,
  type AuthCommand,
  type AuthRefusal,
  type AuthResult,
  type AuthRole,
  type KeyPermission,
  type KeyPermissionType,
  NO_SUCH_USER,
  PERMISSION_TYPES,
  type Principal,
  type User,
} from "./auth-change.ts";
export { readChange, readPrincipal, writeChange, writePrincipal } from "./auth-codec.ts";
export { type AuthReader, AuthState, ROOT } from "./auth-state.ts";
export { bucketsOf, restoreUsers } from "./backup.ts";
