// Instruments the client's methods to record calls. It wraps the prototypes, so it also covers subclasses and clients
// that the application creates. The wrappers never change a result or introduce an error.

import { Client, KeptLease, Leadership, type Live, Lock, type Watcher } from "../../client/index.ts";
import { ClusterConnection, Txn } from "../../client/internal/index.ts";
import { currentIncarnation, failOnAssertion, type Incarnation, type Patches } from "../../lab/engine/index.ts";
import { fileOf, findCallSite, framesBelow, isKeelsonFile } from "../frames.ts";
import type { Connections } from "../process/connections.ts";
import type { CallLog, NewCall } from "./call-log.ts";
import {
  clientCallText,
  ITEM_TEXTS,
  listText,
  okText,
  operationsText,
  optionsIn,
  RESULT_TEXTS,
  txnResultText,
  valueText,
} from "./call-text.ts";
import { keyText } from "./key-lock-requests.ts";
import { observeRequests } from "./requests.ts";
import type { Step } from "./step.ts";

/** A call made by the application, as opposed to an internal call of the client. */
interface Invocation<Receiver> {
  readonly caller: Incarnation;
  readonly site: string | undefined;
  readonly receiver: Receiver;
  readonly args: unknown[];
  // biome-ignore lint/suspicious/noExplicitAny: the result is that of whichever method is wrapped
  readonly invoke: () => any;
}

/** Enough stack frames to reach the application's code through a helper such as a retry library. */
const FRAMES_MAX = 6;

export function observeClients(patches: Patches, log: CallLog, connections: Connections): void {
  observeMethods(patches, log, connections);
  observeStreams(patches, log);
  observeHandles(patches, log);
  observeRequests(patches, log);
}

function intercept<Owner extends object>(
  patches: Patches,
  [owner, name]: readonly [Owner, keyof Owner],
  handle: (invocation: Invocation<Owner>) => unknown,
): void {
  patches.wrap(
    owner,
    name,
    (original) =>
      function intercepted(...args) {
        const invoke = (): unknown => original.apply(this, args);
        const caller = currentIncarnation();
        if (caller === undefined) return invoke();
        // Capturing stack frames is slow, and the first frame is usually enough.
        const [first = ""] = framesBelow(intercepted, 1);
        const file = fileOf(first);
        if (file !== undefined && isKeelsonFile(file)) return invoke();
        const frames =
          file === undefined || file.includes("node_modules") ? framesBelow(intercepted, FRAMES_MAX) : [first];
        return handle({ caller, site: findCallSite(frames), receiver: this as Owner, args, invoke });
      },
  );
}

function callOf(method: string, { site, args }: Invocation<unknown>): NewCall {
  const isSerializable = Boolean(optionsIn(args).serializable);
  return { method, site, text: clientCallText(method, args), key: valueText(args[0]), isSerializable };
}

function observeMethods(patches: Patches, log: CallLog, connections: Connections): void {
  for (const [method, textOf] of Object.entries(RESULT_TEXTS)) {
    intercept(patches, [Client.prototype, method as keyof typeof RESULT_TEXTS], (invocation) => {
      const { caller, args } = invocation;
      const call = callOf(method, invocation);
      if (call.isSerializable) log.hasSerializableReads = true;
      const [, task] = args;
      // `elect` ignores errors from a callback that has lost its lock, but a failed assertion must still fail the test.
      if (method === "elect" && typeof task === "function")
        args[1] = (turn: unknown) => failOnAssertion(() => task(turn));
      const invoke = async (): Promise<never> => {
        const result = await (call.isSerializable
          ? connections.readStale(caller, invocation.invoke)
          : invocation.invoke());
        if (method === "live") observeLive(log, caller, result);
        if (method === "lease") observeLease(log, caller, result);
        if (method === "increment") observeIncrement(log, invocation, result);
        return result as never;
      };
      return log.call(caller, call, { invoke, textOf });
    });
  }
  intercept(patches, [Txn.prototype, "commit"], ({ caller, site, receiver, invoke }) =>
    log.call(
      caller,
      { method: "txn", site, text: `txn ${operationsText(Txn.operationsOf(receiver))}` },
      { invoke, textOf: txnResultText },
    ),
  );
  intercept(patches, [ClusterConnection.prototype, "unary"], ({ caller, site, args, invoke }) => {
    const method = String(Object(args[0]).name);
    return log.call(caller, { method, site, text: method }, { invoke, textOf: okText });
  });
}

function observeStreams(patches: Patches, log: CallLog): void {
  for (const [method, textOf] of Object.entries(ITEM_TEXTS)) {
    intercept(patches, [Client.prototype, method as keyof typeof ITEM_TEXTS], (invocation) => {
      const { caller } = invocation;
      if (method === "history" && caller.kind !== "app") log.bodyNeedsHistory = true;
      const call = Object.assign(log.begin(caller, callOf(method, invocation)), { result: "started" });
      const stream: Watcher = log.runInCall(call, invocation.invoke);
      const iterate = stream[Symbol.asyncIterator].bind(stream) as () => AsyncIterator<never>;
      const value = (): unknown => observeItems<never>(iterate(), { log, caller, call, textOf });
      return method === "watch" ? Object.defineProperty(stream, Symbol.asyncIterator, { value }) : value();
    });
  }
}

function observeItems<Item>(
  items: AsyncIterator<Item>,
  { log, caller, call, textOf }: { log: CallLog; caller: Incarnation; call: Step; textOf(item: Item): string },
): AsyncIterator<Item> {
  const { site, method } = call;
  const next = items.next.bind(items);
  items.next = async () => {
    try {
      const item = await log.runInCall(call, next);
      if (item.done === true) return item;
      await log.beforeResult(caller, call);
      log.add(caller, { kind: "event", site, text: `sees ${textOf(item.value)}` });
      return item;
    } catch (error) {
      const failure = log.noteFailure(caller, error);
      log.add(caller, { kind: "event", site, ...failure, text: `${method} ends with ${failure.text}` });
      throw error;
    }
  };
  return items;
}

/**
 * Records the changes of a live map. Listeners are wrapped, because the map would turn failed assertions into warnings.
 */
function observeLive(log: CallLog, caller: Incarnation, map: Live<unknown>): void {
  const entryText = (key: string): string => `${valueText(key)} = ${valueText(map.get(key))}`;
  map.onChange((keys) => log.add(caller, { kind: "event", text: `sees ${listText(keys, entryText)}` }));
  const register = map.onChange.bind(map);
  const value: typeof register = (listener) =>
    register(typeof listener === "function" ? (keys) => failOnAssertion(() => listener(keys)) : listener);
  Object.defineProperty(map, "onChange", { value, writable: true, configurable: true });
}

function observeLease(log: CallLog, holder: Incarnation, { id, lost, ttlSeconds }: KeptLease): void {
  log.keyLocks.noteRenewals(id, lost);
  log.renewedTtlsMs.add(1000 * ttlSeconds);
  lost.addEventListener("abort", () => log.add(holder, { kind: "loss", text: "learns that it has lost its lease" }));
}

/** A counter with a TTL can serve as a lock, held by the caller whose increment returns 1. */
function observeIncrement(
  log: CallLog,
  { caller, args }: Invocation<Client>,
  result: number | { value: number },
): void {
  const [key, options] = args as [string | Uint8Array, unknown];
  const { by = 1, ttlSeconds } = Object(options);
  const count = typeof result === "number" ? result : result.value;
  if (caller.kind !== "app" || count !== 1 || by !== 1 || !Number.isFinite(ttlSeconds)) return;
  const write = { key: keyText(key), isCreation: true, ttlSeconds: BigInt(Math.ceil(ttlSeconds)) };
  log.keyLocks.noteWrite(caller, write);
}

/** Tracks all locks and leaderships, including those acquired inside `elect` and `once`. */
function observeHandles(patches: Patches, log: CallLog): void {
  const wrapAcquire = (original: (...args: unknown[]) => unknown) => async (connection: unknown, session: unknown) => {
    log.hasLocks = true;
    const handle = (await original(connection, session)) as Lock | Leadership | undefined;
    const holder = currentIncarnation();
    if (handle !== undefined && holder?.isDead === false)
      recordAcquisition(log, holder, { handle, ...Object(session) });
    return handle;
  };
  patches.wrap(Lock, "acquire", wrapAcquire);
  patches.wrap(Lock, "tryAcquire", wrapAcquire);
  patches.wrap(Leadership, "campaign", wrapAcquire);

  const wrapRelease = (original: (this: unknown, ...args: unknown[]) => unknown) =>
    function (this: unknown, ...args: unknown[]) {
      recordLockEnd(log, Object(this), { kind: "release", verb: "releases" });
      return original.apply(this, args);
    };
  patches.wrap(Lock.prototype, "release", wrapRelease);
  patches.wrap(Leadership.prototype, "resign", wrapRelease);

  const recordCall = (method: string) => (invocation: Invocation<unknown>) =>
    log.call(invocation.caller, callOf(method, invocation), { invoke: invocation.invoke, textOf: okText });
  for (const name of ["release", Symbol.asyncDispose] as const)
    intercept(patches, [Lock.prototype, name], recordCall("release"));
  for (const name of ["resign", Symbol.asyncDispose] as const)
    intercept(patches, [Leadership.prototype, name], recordCall("resign"));
  for (const name of ["revoke", Symbol.asyncDispose] as const)
    intercept(patches, [KeptLease.prototype, name], recordCall("revoke"));
  intercept(patches, [Leadership.prototype, "proclaim"], recordCall("proclaim"));
}

function recordAcquisition(
  log: CallLog,
  holder: Incarnation,
  session: { handle: Lock | Leadership; name: unknown; lease: KeptLease },
): void {
  const { handle } = session;
  const name = valueText(session.name);
  const ttlMs = 1000 * session.lease.ttlSeconds;
  log.ttlsMs.add(ttlMs); // the cluster may have raised it
  log.renewedTtlsMs.add(ttlMs);
  log.held.set(handle, { holder, name, ttlMs, sinceMs: holder.now() });
  log.add(holder, { kind: "acquire", lock: name, text: `holds ${name}` });
  handle.lost.addEventListener("abort", () =>
    recordLockEnd(log, handle, { kind: "loss", verb: "learns that it has lost" }),
  );
}

function recordLockEnd(log: CallLog, handle: object, { kind, verb }: { kind: "release" | "loss"; verb: string }): void {
  const held = log.held.get(handle);
  log.held.delete(handle);
  if (held !== undefined) log.add(held.holder, { kind, lock: held.name, text: `${verb} ${held.name}` });
}
