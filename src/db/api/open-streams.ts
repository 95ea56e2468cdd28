// Streams that the member may have to end while their handlers are running.
import type { RpcError } from "../../protocol/etcd/index.ts";
import type { Call } from "./service.ts";

export class OpenStreams {
  private readonly checks = new Set<() => void>();

  /**
   * Runs a stream's handler. If `currentRejection` returns an error during a later `check`, the handler sees a
   * cancelled call, and the result rejects with that error.
   */
  run(call: Call, handle: (call: Call) => Promise<void>, currentRejection: () => RpcError | undefined): Promise<void> {
    const cancellable = new CancellableCall(call);
    return new Promise((resolve, reject) => {
      const handled = handle(cancellable);
      const check = (): void => {
        const error = currentRejection();
        if (error === undefined) return;
        reject(error);
        cancellable.cancel();
      };
      this.checks.add(check);
      handled.then(resolve, reject).finally(() => this.checks.delete(check));
    });
  }

  check(): void {
    for (const check of this.checks) check();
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

  get memory(): Call["memory"] {
    return this.call.memory;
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
