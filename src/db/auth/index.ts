// Users, roles and permissions, as replicated state that only log entries change. A command's permissions are checked
// when the command is applied. Start reading at auth-state.ts.
export { type Access, accessesOf, readAccessOf } from "./accesses.ts";
export {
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
  type WithPrincipal,
} from "./auth-change.ts";
export { readChange, readPrincipal, writeChange, writePrincipal } from "./auth-codec.ts";
export { type AuthReader, AuthState, enablingWithRoot, ROOT } from "./auth-state.ts";
export { authBucketsOf, restoreUsers } from "./backup.ts";
