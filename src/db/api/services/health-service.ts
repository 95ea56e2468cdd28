// grpc.health.v1.Health. It reports SERVING whenever the process can respond.

import { RpcError } from "../../../protocol/etcd/index.ts";
import { Health, HealthCheckResponse_ServingStatus } from "../../../protocol/etcd/proto/index.ts";
import { type BoundMethod, bind } from "../service.ts";

const { SERVING, SERVICE_UNKNOWN } = HealthCheckResponse_ServingStatus;

export function healthService(): readonly BoundMethod[] {
  return bind(Health, {
    check({ service }) {
      if (service !== "") throw new RpcError("not-found", "unknown service");
      return { status: SERVING };
    },
    watch({ service }, responses, call) {
      responses.send({ status: service === "" ? SERVING : SERVICE_UNKNOWN });
      return new Promise((resolve) => call.onCancel(resolve));
    },
  });
}
