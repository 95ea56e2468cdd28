// The coverage counters of API calls. They are derived from the request generators' tables, so every request type and
// option has a counter.
import type { AuthRefusal } from "../../../db/auth/index.ts";
import type { RequestOp } from "../../../db/mvcc/index.ts";
import type { MemberCommand } from "../../../db/replica/index.ts";
import type { Query } from "./call.ts";
import { AUTH_CHANGES } from "./random-auth.ts";
import { ALARM_TYPES, COMMANDS, QUERIES } from "./random-calls.ts";
import {
  COMPARE_TARGETS,
  DELETE_OPTIONS,
  INCREMENT_OPTIONS,
  namesOf,
  OPERATIONS,
  PUT_OPTIONS,
  RANGE_OPTIONS,
  WATCH_OPTIONS,
} from "./random-requests.ts";

const AUTH_REFUSALS: Record<AuthRefusal, null> = {
  "not-enabled": null,
  "root-user-missing": null,
  "root-role-missing": null,
  "user-exists": null,
  "user-not-found": null,
  "role-exists": null,
  "role-not-found": null,
  "role-not-granted": null,
  "permission-not-granted": null,
  "root-is-needed": null,
  "not-signed-in": null,
  "principal-stale": null,
  "permission-denied": null,
};

/** A counter is named by its group and its key, such as "range with limit". */
const GROUPS = {
  command: COMMANDS,
  query: QUERIES,
  auth: AUTH_CHANGES,
  refusal: AUTH_REFUSALS,
  alarm: ALARM_TYPES,
  "txn with": OPERATIONS,
  "txn comparing": COMPARE_TARGETS,
  "range with": RANGE_OPTIONS,
  "put with": PUT_OPTIONS,
  "increment with": INCREMENT_OPTIONS,
  "delete-range with": DELETE_OPTIONS,
  "watch with": WATCH_OPTIONS,
};

type Group = keyof typeof GROUPS;
export type CallSituation = { [Name in Group]: `${Name} ${keyof (typeof GROUPS)[Name] & string}` }[Group];

export function callSituations(): readonly CallSituation[] {
  const all = namesOf(GROUPS).flatMap((group) => countersInGroup(group, Object.keys(GROUPS[group])));
  // Only a cluster of an earlier release commits this command, and every simulated cluster is new.
  return all.filter((situation) => situation !== "command cluster-version");
}

/** Returns the counters to increment for an executed command or query. */
export function countersForCall(call: MemberCommand | Query): readonly CallSituation[] {
  return [
    ...countersInGroup("command", [call.type]),
    ...countersInGroup("query", [call.type]),
    ...countersForOptions(call),
  ];
}

export function countersForRefusal(refused: string): readonly CallSituation[] {
  return countersInGroup("refusal", [refused]);
}

function countersForOptions(call: MemberCommand | Query | RequestOp): readonly CallSituation[] {
  switch (call.type) {
    case "auth":
      return countersInGroup("auth", [call.change.type]);
    case "alarm":
      return countersInGroup("alarm", [call.alarm.type]);
    case "range":
    case "put":
    case "increment":
    case "delete-range":
    case "watch":
      return countersInGroup(
        `${call.type} with`,
        Object.entries(call.request).flatMap(([name, value]) => (value ? [name] : [])),
      );
    case "txn":
    case "read-txn": {
      const { compare, success, failure } = call.request;
      const operations = [...success, ...failure].flatMap((op) => [
        ...countersInGroup("txn with", [op.type]),
        ...countersForOptions(op),
      ]);
      return [
        ...countersInGroup(
          "txn comparing",
          compare.map(({ target }) => target),
        ),
        ...operations,
      ];
    }
    default:
      return [];
  }
}

function countersInGroup(group: Group, names: readonly string[]): readonly CallSituation[] {
  return names.filter((name) => name in GROUPS[group]).map((name) => `${group} ${name}` as CallSituation);
}
