// Simulates the work of Node's thread pool in virtual time: file reads, `crypto` and `zlib`.
//
// In the real pool, such work would complete at an unpredictable time. Here it runs synchronously, and its result is
// delivered as an event of the calling process. A pause therefore defers the result, and a crash drops it. Functions
// that are not in TABLE are not simulated, and guards/real-work.ts fails the seed if they are used.
import { AsyncResource } from "node:async_hooks";
import nodeCrypto from "node:crypto";
import fs from "node:fs";
import zlib from "node:zlib";
import { currentIncarnation, type Incarnation, type Patches } from "../../lab/engine/index.ts";
import { framesBelow } from "../frames.ts";
import { refuseWork } from "../guards/real-work.ts";
import { callSubtle } from "./blocking-subtle.ts";

type Method = (this: unknown, ...args: unknown[]) => unknown;

interface Call {
  readonly caller: Incarnation;
  readonly name: string;
  readonly receiver: object;
  readonly args: readonly unknown[];
  /** Calls the function with the suffix "Sync", or else the function itself, which blocks if it gets no callback. */
  readonly callSync: (...args: unknown[]) => unknown;
  /** Calls Node's original function. */
  readonly callOriginal: () => unknown;
}

interface Row {
  readonly owner: object;
  /** The functions to simulate. Names that this Node version lacks are skipped. */
  readonly names: readonly string[];
  readonly simulate: (call: Call) => unknown;
  /** The object that has the synchronous variants, if it is not `owner`. */
  readonly blocking?: object;
}

/** The virtual time of each piece of work. */
const WORK_MS = 1;
const READS = ["readFile", "readdir", "readlink", "realpath", "stat", "lstat", "access"];
const KEY_DERIVATIONS = ["scrypt", "pbkdf2", "hkdf", "argon2"];
const KEY_USES = ["sign", "verify", "diffieHellman", "encapsulate", "decapsulate"];
/** `importKey` doesn't use the pool, and `generateKey` draws real random bytes. */
const SUBTLE = [
  "digest",
  "sign",
  "verify",
  "encrypt",
  "decrypt",
  "deriveBits",
  "deriveKey",
  "exportKey",
  "wrapKey",
  "unwrapKey",
  "encapsulateBits",
  "encapsulateKey",
  "decapsulateBits",
  "decapsulateKey",
];
const CODECS = [zlib.Gzip, zlib.BrotliCompress, zlib.BrotliDecompress, zlib.ZstdCompress, zlib.ZstdDecompress];

const TABLE: readonly Row[] = [
  { owner: fs, names: [...READS, "fstat"], simulate: withCallback },
  { owner: fs.promises, names: READS, simulate: withPromise, blocking: fs },
  // A read stream calls these three.
  { owner: fs, names: ["open"], simulate: open },
  { owner: fs, names: ["read"], simulate: read },
  { owner: fs, names: ["close"], simulate: close },
  { owner: nodeCrypto, names: [...KEY_DERIVATIONS, ...KEY_USES, "checkPrime"], simulate: withCallback },
  { owner: Object.getPrototypeOf(nodeCrypto.subtle), names: SUBTLE, simulate: subtle },
  // All asynchronous functions and streams of zlib write to a native handle.
  ...CODECS.map(handlePrototypeOf).flatMap((owner) => [
    { owner, names: ["init"], simulate: initCodec },
    { owner, names: ["write"], simulate: writeToCodec },
  ]),
];

/** The functions in TABLE, captured when this module loads, because a test may mock them later. */
const FUNCTIONS = TABLE.flatMap(({ owner, names, simulate, blocking = owner }) =>
  names.flatMap((name) => {
    const found: Method | undefined = Reflect.get(owner, name);
    const sync: Method = Reflect.get(blocking, `${name}Sync`) ?? found;
    return found === undefined ? [] : { owner: owner as Record<string, unknown>, name, simulate, found, sync };
  }),
);

/** Maps each open descriptor to a function that cancels closing it when its process exits. */
const openFiles = new Map<unknown, () => void>();
/** The function that each handle of zlib calls after a write. */
const codecCallbacks = new WeakMap<object, Method>();

export function simulatePoolWork(patches: Patches): void {
  for (const { owner, name, simulate, found, sync } of FUNCTIONS)
    patches.wrap(
      owner,
      name,
      (original) =>
        function (...args) {
          const caller = currentIncarnation();
          const callOriginal = (): unknown => original.apply(this, args);
          // A mock takes precedence. The exception is `close`, which graceful-fs replaces but must match the simulated
          // `open`.
          const isReplaced = original !== found || Reflect.get(original, "mock") !== undefined;
          const isMocked = isReplaced && !(name === "close" && openFiles.has(args[0]));
          if (caller === undefined || caller.kind === "member" || isMocked) return callOriginal();
          const callSync = (...given: unknown[]): unknown => sync.apply(this, given);
          return simulate({ caller, name, receiver: Object(this), args, callSync, callOriginal });
        },
    );
  patches.wrap(fs, "closeSync", (original) => (fd) => {
    untrackFile(fd);
    return original(fd);
  });
}

/** Delivers an event that keeps the stores of the program's own AsyncLocalStorage. */
function deliverLater(caller: Incarnation, act: () => void): void {
  caller.after(WORK_MS, AsyncResource.bind(act));
}

/** `work` returns the arguments of the callback that follow the error. */
function withCallback(call: Call, work = (...args: unknown[]): unknown[] => [call.callSync(...args)]): unknown {
  const { caller, args, callOriginal } = call;
  const done = args.at(-1);
  if (typeof done !== "function" || isLeftToNode(args)) return callOriginal();
  let outcome: unknown[];
  try {
    outcome = [null, ...work(...args.slice(0, -1))];
  } catch (error) {
    if (/^(Type|Range)Error$/.test(Object(error).name)) throw error; // as Node does for an invalid argument
    outcome = [error];
  }
  return deliverLater(caller, () => done(...outcome));
}

function withPromise({ caller, args, callSync, callOriginal }: Call): unknown {
  if (isLeftToNode(args)) return callOriginal();
  return new Promise((resolve, reject) => {
    try {
      const result = callSync(...args);
      deliverLater(caller, () => resolve(result));
    } catch (error) {
      deliverLater(caller, () => reject(error));
    }
  });
}

/**
 * Whether to skip the simulation. A FileHandle has no synchronous API, and Node rejects an aborted call without any
 * I/O.
 */
function isLeftToNode([file, options]: readonly unknown[]): boolean {
  return "fd" in Object(file) || Object(options).signal?.aborted === true;
}

function subtle(call: Call): unknown {
  return withPromise({ ...call, callSync: (...args) => callSubtle(call.name, args) });
}

function open(call: Call): unknown {
  const [, flags] = call.args;
  const isForReading =
    typeof flags === "function" || ["r", fs.constants.O_RDONLY].includes(Object(flags ?? "r").valueOf());
  if (!isForReading) return call.callOriginal();
  return withCallback(call, (...args) => {
    if (call.caller.isDead) return []; // it gets no result, and nothing would close the file
    const fd = Number(call.callSync(...args));
    openFiles.set(
      fd,
      call.caller.onDeath(() => fs.closeSync(fd)),
    );
    return [fd];
  });
}

/** Unlike `readSync`, `read` may get no buffer, or one among its options. */
function read(call: Call): unknown {
  return withCallback(call, (fd, target, ...rest) => {
    if (ArrayBuffer.isView(target)) return [call.callSync(fd, target, ...rest), target];
    const { buffer = Buffer.alloc(16_384), ...options } = Object(target);
    return [call.callSync(fd, buffer, options), buffer];
  });
}

/** Simulates `fs.close`, whose callback is optional. */
function close(call: Call): unknown {
  const [fd, done = (error: unknown) => error && call.caller.fail(error)] = call.args;
  if (call.caller.isDead) return undefined; // its files are already closed, and the descriptor may have been reused
  untrackFile(fd);
  return withCallback({ ...call, args: [fd, done] });
}

function untrackFile(fd: unknown): void {
  openFiles.get(fd)?.();
  openFiles.delete(fd);
}

function handlePrototypeOf(Codec: new () => zlib.Gzip): object {
  const stream = new Codec();
  const prototype = Object.getPrototypeOf(Reflect.get(stream, "_handle"));
  stream.close();
  return prototype;
}

function initCodec({ receiver, args, callOriginal }: Call): unknown {
  const callback = args.find((each): each is Method => typeof each === "function");
  if (callback !== undefined) codecCallbacks.set(receiver, callback);
  return callOriginal();
}

function writeToCodec({ caller, receiver, args, callSync }: Call): void {
  const callback = codecCallbacks.get(receiver);
  if (callback === undefined) {
    const work = {
      action: "used a zlib stream that was created before the run",
      remedy: "Create the stream in the app.",
    };
    refuseWork(caller, work, framesBelow(writeToCodec));
  }
  callSync(...args);
  deliverLater(caller, () => callback.call(receiver));
}
