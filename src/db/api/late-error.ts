// The errors that are no refusals. Their codes don't show that, because refusals have the same ones.
import { type RpcCode, RpcError } from "../../protocol/etcd/index.ts";

/** Ends a request too late to prevent its write, if it has one. */
export class LateError extends RpcError {
  readonly write: "applied" | "indeterminate";

  constructor(code: RpcCode, message: string, { write }: Pick<LateError, "write">) {
    super(code, message);
    this.write = write;
  }
}
