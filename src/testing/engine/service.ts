// A service: an object of the test, such as a fake of another database, that apps call over the simulated network.
import { inspect } from "node:util";
import type { Remote } from "../simulation.ts";
import { currentHost, type Host } from "./host.ts";
import type { Pipe, VirtualNetwork } from "./network.ts";

type Method = (...args: unknown[]) => unknown;

const IN_FULL = { depth: null, maxArrayLength: null, maxStringLength: null, breakLength: Infinity, compact: true };
const SUMMARY_LENGTH_MAX = 120;

/** Returns an object with the methods of `fake`. They run on `server`; arguments and results are copied, errors passed as they are. */
export function serveObject<Fake extends object>(network: VirtualNetwork, server: Host, fake: Fake): Remote<Fake> {
  const connections = new WeakMap<Host, readonly [forth: Pipe, back: Pipe]>();

  const call = async (name: string, args: unknown[]): Promise<unknown> => {
    const caller = currentHost();
    if (caller === undefined) throw new Error(`${server.name}.${name} was called outside its simulation`);
    const [forth, back] = connections.get(caller) ?? [
      network.pipe(caller.name, server.name),
      network.pipe(server.name, caller.name),
    ];
    connections.set(caller, [forth, back]);
    const { promise, resolve, reject } = Promise.withResolvers();
    const copies = structuredClone(args);
    const execute = async (): Promise<unknown> =>
      structuredClone(await (fake as Record<string, Method>)[name]?.(...copies));
    const answer = (settle: () => void, text: string): void =>
      back.sendFrom(server, () => caller.deliver(settle), describe(`${name} response`, text));
    const serve = (): void =>
      void execute().then(
        (result) => answer(() => resolve(result), inspect(result, IN_FULL)),
        (error) => answer(() => reject(error), String(error)),
      );
    forth.sendFrom(caller, () => server.deliver(serve), describe(name, inspect(copies, IN_FULL)));
    return promise;
  };

  /** Adds a message to the hash, and returns its label. */
  const describe = (message: string, content: string) => {
    network.timeline.note(`${message} ${content}`);
    return () => ({ message, summary: content.slice(0, SUMMARY_LENGTH_MAX) });
  };

  const names = methodNamesOf(fake);
  if (names.length === 0) throw new TypeError(`the service ${server.name} has no methods`);
  return Object.fromEntries(names.map((name) => [name, (...args: unknown[]) => call(name, args)])) as Remote<Fake>;
}

/** Own and inherited methods, without those of Object. */
function methodNamesOf(object: object): string[] {
  const names = new Set<string>();
  for (
    let owner = object;
    owner !== null && !Object.hasOwn(owner, "isPrototypeOf");
    owner = Object.getPrototypeOf(owner)
  ) {
    for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(owner)))
      if (typeof value === "function" && name !== "constructor") names.add(name);
  }
  return [...names];
}
