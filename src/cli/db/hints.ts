// Hints for failed requests, in terms of commands and flags.
import path from "node:path";
import { type ErrorName, errorNameOf, UnreachableError } from "../../client/internal/index.ts";
import { isInClone, PACKAGE_ROOT, programName } from "../package.ts";

const HINT_BY_ERROR: ReadonlyMap<ErrorName, string> = new Map([
  ["empty-user", "authentication is on: sign in with --user NAME, or set ETCDCTL_USER"],
  ["wrong-password", "check --user and the password; root can reset it with `user passwd NAME`"],
  [
    "permission-denied",
    "sign in with another --user, or have root grant access with `role grant-permission ROLE readwrite KEY`",
  ],
  ["no-root-user", "add it first: `user add root`"],
  ["no-root-role", "grant it first: `user grant-role root root`"],
  ["user-not-found", "`user list` shows the users, and `user add NAME` adds one"],
  ["role-not-found", "`role list` shows the roles, and `role add NAME` adds one"],
  ["lease-not-found", "the lease has expired, or never existed; `lease list` shows the IDs"],
  ["empty-key", 'to select all keys, give the key "" with --from-key'],
  ["member-not-found", "`member list` shows the IDs"],
  ["no-leader", "a majority of the members must be running; `endpoint status` shows which ones respond"],
  ["learner", "give a voting member in --endpoints; `member list` shows them"],
  [
    "not-capable",
    "the member is starting, catching up or unhealthy (/readyz says why): wait, or give another one in --endpoints",
  ],
  ["request-too-large", "split the value, or raise --max-request-bytes of the members"],
  [
    "no-space",
    "delete keys, then run `compact REVISION`, `defrag --cluster` and `alarm disarm`; if old values have filled the database, set --auto-compaction-under-pressure=true on every member",
  ],
]);

/**
 * Returns the hint for "no endpoint can be reached". Returns undefined for other errors, and for causes whose message
 * already includes advice, such as TLS errors.
 */
export function unreachableHint(error: unknown): string | undefined {
  if (!(error instanceof UnreachableError)) return undefined;
  const { obstacles } = error;
  if (obstacles.includes("not-http2"))
    return "this may be a peer port (2380 by default) or another service: give a client port (2379) in --endpoints";
  if (obstacles.includes("unknown-host")) return "check the host name in --endpoints";
  if (obstacles.includes("refused-locally")) {
    const start = isInClone() && path.relative("", PACKAGE_ROOT) === "" ? "npm start" : `${programName()} dev`;
    return `start a local cluster with \`${start}\`, or list the running members in --endpoints`;
  }
  if (obstacles.includes("refused"))
    return "check that the member is running, and that its --listen-client-urls has this address";
  if (obstacles.includes("silent")) return "check the address in --endpoints and the firewall, or raise --dial-timeout";
  return undefined;
}

/**
 * Returns the hint to print after an error, or "" if there is none. Hints are printed only on a terminal, because
 * scripts may expect exactly etcdctl's error output.
 */
export function hintLine(error: unknown, { isTTY }: { readonly isTTY?: boolean }): string {
  const name = errorNameOf(error);
  const hint = name === undefined ? unreachableHint(error) : HINT_BY_ERROR.get(name);
  return isTTY === true && hint !== undefined ? `Hint: ${hint}\n` : "";
}
