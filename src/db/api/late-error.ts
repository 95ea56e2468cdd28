// Distinguishes errors after which a write may have taken effect from rejections, which use the same gRPC codes.
import { type RpcCode, RpcError } from "../../protocol/etcd/index.ts";

/** An error that occurred too late to prevent the request's write, if the request has one. */
export class LateError extends RpcError {
  readonly write: "applied" | "indeterminate";

  constructor(code: RpcCode, message: string, { write }: Pick<LateError, "write">) {
    super(code, message);
    this.write = write;
  }
}
