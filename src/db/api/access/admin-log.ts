// The log lines for administrative calls and failed logins. methods.ts determines which calls are logged.
//
// The member that serves a call writes the line when the call ends. Applying a command logs nothing here, so a replay
// doesn't either. All lines have the level "info", which an embedded member doesn't print by default.
import { isMessage } from "@bufbuild/protobuf";
import { assert, type Clock, RepeatFilter } from "../../../base/index.ts";
import { RpcError } from "../../../protocol/etcd/index.ts";
import {
  AlarmRequest_AlarmAction,
  AlarmRequestSchema,
  AlarmType,
  AuthRoleGrantPermissionRequestSchema,
  CompactionRequestSchema,
  Permission_Type,
} from "../../../protocol/etcd/proto/index.ts";
import type { AuthReader } from "../../auth/index.ts";
import { type LogPolicy, methodPropertiesOf } from "../methods.ts";
import { type BoundMethod, unlessCancelled } from "../service.ts";
import { type AccessEvent, callNameOf, type EndedCall, observeCalls, outcomeOf, userNameOf } from "./access-log.ts";
import { isDenial } from "./authorization.ts";
import { usesCertificate } from "./caller.ts";
import { summarizeRequest } from "./request-summary.ts";

/** Writes one line to the member's log. */
export type WriteLogLine = (fields: object, message: string) => void;

const MESSAGES = {
  succeeded: "administrative call succeeded",
  failed: "administrative call failed",
  indeterminate: "administrative call may or may not have taken effect",
  denied: "administrative call denied",
  unavailable: "administrative call failed",
  "failed compaction": "administrative call failed",
  "failed login": "login failed",
} as const;

type LineKind = keyof typeof MESSAGES;

/** The request fields that identify a member. */
const MEMBER_ID_FIELDS: readonly string[] = ["ID", "targetID", "memberID"];

export class AdminLog {
  readonly #clock: Clock;
  readonly #member: { readonly auth: Pick<AuthReader, "isEnabled"> };
  readonly #write: WriteLogLine;
  /**
   * Anonymous clients can cause these lines, and clients repeat the calls automatically. Each kind has its own limit, so
   * that a flood of one kind cannot hide another. `suppressed` counts the lines since the last one that was written.
   */
  readonly #limits = new Map<LineKind, { readonly filter: RepeatFilter; suppressed: number }>(
    (["denied", "unavailable", "failed compaction", "failed login"] as const).map((kind) => [
      kind,
      { filter: new RepeatFilter(), suppressed: 0 },
    ]),
  );

  constructor(member: { readonly auth: Pick<AuthReader, "isEnabled"> }, clock: Clock, write: WriteLogLine) {
    this.#member = member;
    this.#clock = clock;
    this.#write = write;
  }

  /** Wraps a method so that its calls are logged. A method that is never logged is returned unchanged. */
  wrap(method: BoundMethod): BoundMethod {
    const properties = methodPropertiesOf(method);
    assert(properties !== undefined, "every method is in the table");
    const { log: policy } = properties;
    if (policy === "never") return method;
    const action = callNameOf(method);
    return observeCalls(readCertificateFirst(failIfCancelled(method)), this.#clock, (call, ended) => {
      const { request, error } = ended;
      const outcome = outcomeOf(error, { canWrite: policy === "always" || policy === "alarm changes" });
      const authorizedUser = userNameOf(call.principal);
      const lacksUser = authorizedUser === undefined && this.#member.auth.isEnabled;
      const kind = lineKindOf(policy, ended, { outcome, lacksUser });
      if (kind === undefined) return;
      // While no users exist, most calls skip authorization, and so have no principal.
      const user = authorizedUser ?? (usesCertificate(call) ? call.certificateUser?.() : undefined);
      const target = request && targetOf(request);
      const reason = error instanceof RpcError && outcome !== "ok" ? error.message : undefined;
      this.#log(kind, { action, target, user, outcome, error: reason }, call.client);
    });
  }

  #log(kind: LineKind, fields: object, client: string | undefined): void {
    const limit = this.#limits.get(kind);
    if (limit === undefined) return this.#write({ ...fields, client }, MESSAGES[kind]);
    // The filter ignores `client`, because each connection has another port.
    if (limit.filter.admits(JSON.stringify(fields), this.#clock.now())) {
      this.#write({ ...fields, client, suppressed: limit.suppressed || undefined }, MESSAGES[kind]);
      limit.suppressed = 0;
    } else {
      limit.suppressed++;
    }
  }
}

/** Returns undefined if the call is not logged. */
function lineKindOf(
  policy: LogPolicy,
  { request, error }: EndedCall,
  { outcome, lacksUser }: { readonly outcome: AccessEvent["outcome"]; readonly lacksUser: boolean },
): LineKind | undefined {
  // Other errors say nothing about the password. For example, authentication may be disabled.
  if (policy === "failed logins") return outcome === "invalid-argument" ? "failed login" : undefined;
  if (policy === "alarm changes" && !changesAlarm(request)) return undefined;
  if (isDenial(error)) return "denied";
  if (policy === "denials") return undefined;
  if (outcome === "ok") return "succeeded";
  if (outcome === "indeterminate" || outcome === "unavailable") return outcome;
  // A call that has no user and was not denied did not get as far as authorization. A learner rejects calls that early.
  if (lacksUser) return "unavailable";
  // A periodic compaction fails whenever nothing was written since the last one.
  return isMessage(request, CompactionRequestSchema) ? "failed compaction" : "failed";
}

function changesAlarm(request: object | undefined): boolean {
  if (!isMessage(request, AlarmRequestSchema)) return false;
  return request.action !== AlarmRequest_AlarmAction.GET && request.alarm !== AlarmType.NONE;
}

/**
 * Describes what a request acts on, without passwords. Enums have their names, and member ids are hexadecimal, as in the
 * rest of the log. Returns undefined if the request has no arguments.
 */
function targetOf(request: object): object | undefined {
  const target: Record<string, unknown> = { ...summarizeRequest(withoutCredentials(request), { isComplete: false }) };
  for (const [name, value] of Object.entries(request))
    if (MEMBER_ID_FIELDS.includes(name) && typeof value === "bigint") target[name] = value.toString(16);
  if (isMessage(request, AlarmRequestSchema)) {
    target["action"] = enumName(AlarmRequest_AlarmAction, request.action);
    target["alarm"] = enumName(AlarmType, request.alarm);
  }
  if (isMessage(request, AuthRoleGrantPermissionRequestSchema) && request.perm !== undefined) {
    const keys = summarizeRequest(request.perm, { isComplete: false });
    target["perm"] = { ...keys, permType: enumName(Permission_Type, request.perm.permType) };
  }
  return Object.keys(target).length === 0 ? undefined : target;
}

/** Removes the `user:password@` part of the request's peer URLs, even if they are invalid. */
function withoutCredentials(request: object): object {
  if (!("peerURLs" in request) || !Array.isArray(request.peerURLs)) return request;
  return { ...request, peerURLs: request.peerURLs.map((url) => String(url).replace(/^([a-z]+:\/\/)?.*@/is, "$1")) };
}

/** Returns the number itself if the enum has no such value. */
function enumName(values: Readonly<Record<string, number>>, value: number): string | number {
  return Object.keys(values).find((name) => values[name] === value) ?? value;
}

/**
 * A client may disconnect before its call ends. Its certificate can then no longer be read, but the connection
 * remembers the name once it has been requested.
 */
function readCertificateFirst(method: BoundMethod): BoundMethod {
  if (method.kind !== "unary") return method;
  const handle: typeof method.handle = (request, call) => {
    call.certificateUser?.();
    return method.handle(request, call);
  };
  return { ...method, handle };
}

/** A stream's handler returns normally when its client leaves, but an abandoned backup is not a success. */
function failIfCancelled(method: BoundMethod): BoundMethod {
  if (method.kind !== "server_stream") return method;
  const handle: typeof method.handle = (request, responses, call) =>
    unlessCancelled(call, method.handle(request, responses, call));
  return { ...method, handle };
}
