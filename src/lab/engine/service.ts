// Exposes a test object, such as a fake of another database, as a service that apps call over the simulated network.
import { types } from "node:util";
import { failOnAssertion } from "./assertions.ts";
import { currentIncarnation, type Incarnation } from "./incarnation.ts";
import type { VirtualNetwork } from "./network.ts";
import { RemoteCalls, type RemoteOptions } from "./remote-calls.ts";
import type { Remote } from "./simulation/index.ts";

type Method = (...args: unknown[]) => unknown;

/**
 * Returns an object with the methods of `fake`. They run on `server`; arguments and results are copied, errors passed
 * as they are.
 */
export function serveObject<Fake extends object>(
  network: VirtualNetwork,
  server: Incarnation,
  fake: Fake,
  options: RemoteOptions = {},
): Remote<Fake> {
  const calls = new RemoteCalls(network, server, options);
  const call = async (name: string, rawArgs: unknown[]): Promise<unknown> => {
    const caller = currentIncarnation();
    if (caller === undefined) throw new Error(`${server.name}.${name} was called outside its simulation`);
    const { args, signal } = options.isUnreliable ? withoutSignal(rawArgs) : { args: rawArgs, signal: undefined };
    const request = cloneOrFail(caller, args, `the arguments of ${server.name}.${name}`);
    const execute = async (): Promise<unknown> => {
      const result = await failOnAssertion(() => (fake as Record<string, Method>)[name]?.(...request));
      return cloneOrFail(server, result, `the result of ${server.name}.${name}`);
    };
    return await calls.call(caller, { name, request, execute, signal });
  };

  const remote = {};
  for (const [name, { value }] of propertiesOf(fake)) {
    const method = { value: (...args: unknown[]) => call(name, args), enumerable: true, writable: true };
    const get = (): never => {
      throw new TypeError(`${server.name}.${name} isn't a method; a service offers only the methods of its fake`);
    };
    Object.defineProperty(remote, name, { configurable: true, ...(typeof value === "function" ? method : { get }) });
  }
  if (Object.keys(remote).length === 0) throw new TypeError(`the service ${server.name} has no methods`);
  return remote as Remote<Fake>;
}

/** Extracts an AbortSignal that is passed as the last argument, or as that argument's `signal` field. */
function withoutSignal(args: unknown[]): { args: unknown[]; signal: AbortSignal | undefined } {
  const last = args.at(-1);
  if (last instanceof AbortSignal) return { args: args.slice(0, -1), signal: last };
  if (!(Object(last).signal instanceof AbortSignal)) return { args, signal: undefined };
  const { signal, ...rest } = Object(last);
  return { args: args.with(-1, rest), signal };
}

/** Clones a value. An uncloneable value fails the run, because an app would mistake the error for an outage. */
function cloneOrFail<Value>(sender: Incarnation, value: Value, subject: string): Value {
  try {
    const copy = structuredClone(value);
    restoreBuffers(value, copy, new Set());
    return copy;
  } catch (cause) {
    const error = new TypeError(`cannot copy ${subject}: ${Object(cause).message}`, { cause });
    sender.fail(error);
    throw error;
  }
}

/** `structuredClone` turns a Buffer into a Uint8Array, whose `toString()` gives "97,98" instead of "ab". */
function restoreBuffers(original: unknown, copy: unknown, seen: Set<unknown>): void {
  if (typeof copy !== "object" || copy === null || seen.has(copy)) return;
  seen.add(copy);
  if (Buffer.isBuffer(original)) Object.setPrototypeOf(copy, Buffer.prototype);
  else if (types.isMap(copy) || types.isSet(copy)) restoreBuffers([...Object(original)], [...copy], seen);
  else if (!ArrayBuffer.isView(copy))
    for (const [name, part] of Object.entries(copy)) restoreBuffers(Object(original)[name], part, seen);
}

/** Own and inherited properties, without those of Object. */
function propertiesOf(object: object): Map<string, PropertyDescriptor> {
  const properties = new Map<string, PropertyDescriptor>();
  for (
    let owner = object;
    owner !== null && !Object.hasOwn(owner, "isPrototypeOf");
    owner = Object.getPrototypeOf(owner)
  ) {
    for (const [name, descriptor] of Object.entries(Object.getOwnPropertyDescriptors(owner)))
      if (name !== "constructor" && !properties.has(name)) properties.set(name, descriptor);
  }
  return properties;
}
