// The API of a member that is still starting. Calls wait during a normal startup, and are rejected during a long one.
import { assert } from "../../base/index.ts";
import { clientProfileOf } from "./client-profile.ts";
import { tooManyFieldsError } from "./field-limit.ts";
import { METHODS, type MethodProperties } from "./methods.ts";
import { failoverError } from "./rejection.ts";
import { type BoundMethod, boundMethod, type Call, unlessCancelled } from "./service.ts";
import { healthService } from "./services/health-service.ts";

export class Startup {
  /** The methods by path. `finish` replaces the placeholders in place, so that open connections keep working. */
  readonly methods = new Map<string, BoundMethod>();
  private readonly waitIsOver = Promise.withResolvers<void>();
  /** Defined while calls are rejected. */
  private reason: string | undefined;

  constructor() {
    for (const properties of METHODS) {
      const handle = async (...args: readonly unknown[]): Promise<unknown> => {
        const method = await this.waitForMethod(placeholder, properties, args.at(-1) as Call);
        return Reflect.apply(method.handle, undefined, args);
      };
      const placeholder: BoundMethod = {
        ...boundMethod(properties.descriptor, { handle, isRepeatable: properties.name === "Range" }),
        checkCaller: async (call) => (await this.waitForMethod(placeholder, properties, call)).checkCaller?.(call),
      };
      this.methods.set(placeholder.path, placeholder);
    }
    for (const probe of healthService()) this.methods.set(probe.path, { ...probe, checkCaller: refuseWide });
  }

  /** Rejects the waiting calls, and all further ones until `finish`. */
  refuse(reason: string): void {
    this.reason = reason;
    this.waitIsOver.resolve();
  }

  /** Passes the waiting calls, and all further ones, to these methods. */
  finish(methods: ReadonlyMap<string, BoundMethod>): void {
    for (const [path, method] of methods) this.methods.set(path, method);
    this.reason = undefined;
    this.waitIsOver.resolve();
  }

  /** Waits for startup and returns the real method. If this rejects with RpcError, the call was not executed. */
  private async waitForMethod(
    placeholder: BoundMethod,
    properties: MethodProperties,
    call: Call,
  ): Promise<BoundMethod> {
    await unlessCancelled(call, this.waitIsOver.promise);
    if (this.reason !== undefined) throw failoverError(clientProfileOf(call), properties, { reason: this.reason });
    const method = this.methods.get(placeholder.path);
    assert(method !== undefined && method !== placeholder, "a member has every method");
    return method;
  }
}

function refuseWide(): Promise<void> {
  return Promise.reject(tooManyFieldsError());
}
