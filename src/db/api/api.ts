// The API of a member: all services, independent of the transport.
import { type AccessEvent, recorded } from "./access/access-log.ts";
import { authorized } from "./access/authorization.ts";
import { admitted } from "./admission.ts";
import type { Member } from "./member.ts";
import type { ApiOptions } from "./options.ts";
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

/** The methods of all services by their paths ("/package.Service/Method"). `accessed` is told of each call. */
export function createApi(
  member: Member,
  options: ApiOptions,
  accessed?: (event: AccessEvent) => void,
): ReadonlyMap<string, BoundMethod> {
  const methods = [
    ...kvService(member, options),
    ...watchService(member, options),
    ...leaseService(member, options),
    ...clusterService(member),
    ...maintenanceService(member),
    ...authService(member, options),
    ...lockService(member),
    ...electionService(member),
    ...healthService(),
  ];
  const served = admitted(methods, { member, ...options }).map((method) => authorized(method, { member, ...options }));
  return new Map(served.map((method) => [method.path, accessed === undefined ? method : recorded(method, accessed)]));
}
