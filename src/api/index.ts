// The etcd v3 API of a member.
export { type AccessEvent, routeEvent } from "./access-log.ts";
export { ApiServer, type ApiServerOptions, type ClientObserver } from "./api-server.ts";
export { authError, isAuthRefusal, requireUser } from "./authorization.ts";
export { gatewayPathOf } from "./gateway-paths.ts";
export type { HttpRequest, HttpResponse } from "./http-exchange.ts";
export { createHttpServer } from "./http-server.ts";
export { inTurns } from "./in-turns.ts";
export { JWT_ALGORITHMS, type JwtOptions, jwtKeys, tryJwtKeys } from "./jwt.ts";
export type { Member, MemberStatus } from "./member.ts";
export { METHODS, type Method } from "./methods.ts";
export { type ApiOptions, apiOptions } from "./options.ts";
export { withPoolShare } from "./pool-share.ts";
export { RPC_CODES, type RpcCode, RpcError } from "./rpc-error.ts";
export { TokenExpiry } from "./token-expiry.ts";
export { CLUSTER_VERSION, ETCD_VERSION } from "./versions.ts";
