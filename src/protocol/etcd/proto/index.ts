// The messages and services of proto/, as code. `npm run proto` generates the files in the subfolders.
export * from "./authpb/auth_pb.ts";
export * from "./etcdserverpb/rpc_pb.ts";
export * from "./grpc/health/v1/health_pb.ts";
export * from "./keelsonpb/counters_pb.ts";
export * from "./keelsonpb/tokens_pb.ts";
export * from "./mvccpb/kv_pb.ts";
export * from "./v3electionpb/v3election_pb.ts";
export * from "./v3lockpb/v3lock_pb.ts";
