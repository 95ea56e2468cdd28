// The API of a member: all services, independent of the transport.
import { type AccessEvent, withAccessLog } from "./access/access-log.ts";
import { withAuthorization } from "./access/authorization.ts";
import { Admission } from "./admission.ts";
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
import { watchService } from "./services/watch/watch-service.ts";

export interface Api {
  /** The methods of all services, by their paths: "/package.Service/Method". */
  readonly methods: ReadonlyMap<string, BoundMethod>;
  /** Stops admission control's timer and subscriptions. */
  close(): void;
}

/** Creates the API of a member. `onAccess` receives an access log event for each call. */
export function createApi(member: Member, context: ApiContext, onAccess?: (event: AccessEvent) => void): Api {
  const methods = [
    ...kvService(member, context),
    ...watchService(member, context),
    ...leaseService(member, context),
    ...clusterService(member),
    ...maintenanceService(member, context.host),
    ...authService(member, context),
    ...lockService(member, context.host),
    ...electionService(member, context.host),
    ...healthService(),
  ];
  return guardMethods(methods, member, context, onAccess);
}

/** Puts the access log, admission control and authorization in front of the handlers. */
export function guardMethods(
  methods: readonly BoundMethod[],
  member: Member,
  context: ApiContext,
  onAccess?: (event: AccessEvent) => void,
): Api {
  const admission = new Admission(member, context);
  // A call passes through these wrappers from the last to the first.
  const served = methods
    .map((method) => admission.guard(method, "authorized"))
    .map((method) => withAuthorization(method, { member, ...context }))
    .map((method) => admission.guard(method, "arrived"))
    .map((method) => (onAccess === undefined ? method : withAccessLog(method, context.host.clock, onAccess)));
  return {
    methods: new Map(served.map((method) => [method.path, method])),
    close: () => admission.close(),
  };
}
