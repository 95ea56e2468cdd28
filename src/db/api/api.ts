// The API of a member: all services, independent of the transport.
import { type AccessEvent, withAccessLog } from "./access/access-log.ts";
import { AdminLog, type WriteLogLine } from "./access/admin-log.ts";
import { withAuthorization } from "./access/authorization.ts";
import { Admission } from "./admission.ts";
import { withExpiryCheck } from "./expiry-check.ts";
import type { Member } from "./member.ts";
import type { ApiContext } from "./options.ts";
import type { BoundMethod } from "./service.ts";
import { authService } from "./services/auth-service.ts";
import { clusterService } from "./services/cluster-service.ts";
import { electionService } from "./services/election-service.ts";
import { healthService } from "./services/health-service.ts";
import { kvService } from "./services/kv/kv-service.ts";
import { leaseService } from "./services/lease-service.ts";
import { lockService } from "./services/lock-service.ts";
import { maintenanceService } from "./services/maintenance-service.ts";
import { WaitQueues } from "./services/wait-queue.ts";
import { watchService } from "./services/watch/watch-service.ts";

export interface Api {
  /** The methods of all services, by their paths: "/package.Service/Method". */
  readonly methods: ReadonlyMap<string, BoundMethod>;
  /** Stops the API's timers and subscriptions. */
  close(): void;
}

/** Where calls are recorded. */
export interface CallLogs {
  /** The access log: receives an event for each call. */
  readonly accessed?: ((event: AccessEvent) => void) | undefined;
  /** The member's log: receives the lines for administrative calls and failed logins. */
  readonly logAdminCall?: WriteLogLine | undefined;
}

/** Creates the API of a member. */
export function createApi(member: Member, context: ApiContext, logs: CallLogs = {}): Api {
  const queues = new WaitQueues(member, context.host);
  const methods = [
    ...kvService(member, context),
    ...watchService(member, context),
    ...leaseService(member, context),
    ...clusterService(member),
    ...maintenanceService(member, context.host),
    ...authService(member, context),
    ...lockService(member, context.host, queues),
    ...electionService(member, context.host, queues),
    ...healthService(),
  ];
  const api = guardMethods(methods, member, context, logs);
  const close = (): void => {
    queues.close();
    api.close();
  };
  return { ...api, close };
}

/** Puts the logs, admission control, authorization and the expiry check in front of the handlers. */
export function guardMethods(
  methods: readonly BoundMethod[],
  member: Member,
  context: ApiContext,
  { accessed, logAdminCall }: CallLogs = {},
): Api {
  const admission = new Admission(member, context);
  const { clock } = context.host;
  const adminLog = logAdminCall && new AdminLog(member, clock, logAdminCall);
  // A call passes through these wrappers from the last to the first.
  const served = methods
    .map((method) => withExpiryCheck(method, member, context))
    .map((method) => admission.guard(method, "authorized"))
    .map((method) => withAuthorization(method, { member, ...context }))
    .map((method) => admission.guard(method, "arrived"))
    .map((method) => (accessed === undefined ? method : withAccessLog(method, clock, accessed)))
    .map((method) => (adminLog === undefined ? method : adminLog.wrap(method)));
  return {
    methods: new Map(served.map((method) => [method.path, method])),
    close: () => admission.close(),
  };
}
