// Streams that the member may have to end while their handlers are running.
import type { RpcError } from "../../protocol/etcd/index.ts";
import type { Call } from "./service.ts";

export class OpenStreams {
  private readonly open = new Map<Call, (error: RpcError) => void>();

  /** Runs a stream's handler. If the stream is ended, the handler sees a cancelled call, and the result rejects. */
  run(call: Call, handle: (call: Call) => Promise<void>): Promise<void> {
    const cancellable = new CancellableCall(call);
    return new Promise((resolve, reject) => {
      const handled = handle(cancellable);
      this.open.set(call, (error) => {
        reject(error);
        cancellable.cancel();
      });
      handled.then(resolve, reject).finally(() => this.open.delete(call));
    });
  }

  /** Ends each stream for which `errorOf` returns an error. */
  end(errorOf: (call: Call) => RpcError | undefined): void {
    for (const [call, end] of this.open) {
      const error = errorOf(call);
      if (error !== undefined) end(error);
    }
  }
}

/** A call that the member can cancel, as well as its client. */
class CancellableCall implements Call {
  private readonly call: Call;
  private readonly listeners: (() => void)[] = [];
  private isCancelled = false;

  constructor(call: Call) {
    this.call = call;
    call.onCancel(() => this.cancel());
  }

  get requestBytes(): number {
    return this.call.requestBytes;
  }

  get client(): string | undefined {
    return this.call.client;
  }

  get principal(): Call["principal"] {
    return this.call.principal;
  }

  set principal(principal: Call["principal"]) {
    this.call.principal = principal;
  }

  certificateUser(): string | undefined {
    return this.call.certificateUser?.();
  }

  metadata(name: string): string | undefined {
    return this.call.metadata(name);
  }

  onCancel(listener: () => void): void {
    if (this.isCancelled) listener();
    else this.listeners.push(listener);
  }

  cancel(): void {
    this.isCancelled = true;
    for (const listener of this.listeners.splice(0)) listener();
  }
}
