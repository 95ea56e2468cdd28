// The etcd v3 API of a member.
//
// A request passes through three layers. A transport (grpc/, gateway/, http/) decodes it and finds its method.
// Middleware records it, and performs admission control (admission.ts) and authorization (access/). A handler
// (services/) then reads the store or submits a command, through the Member interface.
export { type AccessEvent, routeEvent } from "./access/access-log.ts";
export { authError, isAuthRefusal, requireUser } from "./access/authorization.ts";
export { BcryptThreads, preloadBcrypt } from "./access/bcrypt-threads.ts";
export { JWT_ALGORITHMS, type JwtOptions, parseJwtKeys, validateJwtKeys } from "./access/jwt.ts";
export { PASSWORD_BYTES_MAX } from "./access/passwords.ts";
export { TokenExpiry } from "./access/token-expiry.ts";
export { createApi } from "./api.ts";
export { ApiServer, type ApiServerOptions } from "./api-server.ts";
export type { ClientSocket } from "./client-socket.ts";
export { gatewayPathOf } from "./gateway/gateway-paths.ts";
export { type ClientObserver, GrpcServer, type GrpcServerOptions } from "./grpc-server.ts";
export { type ApiHost, createApiHost } from "./host.ts";
export type { HttpRequest, HttpResponse } from "./http/http-exchange.ts";
export { createHttpServer } from "./http/http-server.ts";
export { LateError } from "./late-error.ts";
export type {
  CompactionUrgency,
  ExecuteOptions,
  LateListener,
  Member,
  MemberAvailability,
  MemberDisk,
  MemberStatus,
  Outage,
} from "./member.ts";
export type { MemoryLimits } from "./memory/index.ts";
export { METHODS, type Method } from "./methods.ts";
export { type ApiOptions, apiOptions } from "./options.ts";
export { MemberRemovedError } from "./rejection.ts";
export { Scheduler } from "./scheduler.ts";
export { linearizeStore } from "./services/read-store.ts";
export { CLUSTER_VERSION, ETCD_VERSION } from "./versions.ts";
