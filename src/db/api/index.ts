// The etcd v3 API of a member.
export { type AccessEvent, routeEvent } from "./access/access-log.ts";
export { authError, isAuthRefusal, requireUser } from "./access/authorization.ts";
export { JWT_ALGORITHMS, type JwtOptions, jwtKeys, tryJwtKeys } from "./access/jwt.ts";
export { TokenExpiry } from "./access/token-expiry.ts";
export { ApiServer, type ApiServerOptions, type ClientObserver } from "./api-server.ts";
export { gatewayPathOf } from "./gateway/gateway-paths.ts";
export type { HttpRequest, HttpResponse } from "./http/http-exchange.ts";
export { createHttpServer } from "./http/http-server.ts";
export type { Member, MemberStatus } from "./member.ts";
export { METHODS, type Method } from "./methods.ts";
export { type ApiOptions, apiOptions } from "./options.ts";
export { withPoolShare } from "./pool-share.ts";
export { inTurns } from "./scheduler.ts";
export { CLUSTER_VERSION, ETCD_VERSION } from "./versions.ts";
