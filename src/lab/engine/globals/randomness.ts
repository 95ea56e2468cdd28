// Replaces Math.random and the random functions of the crypto APIs with seeded versions.
import type { Incarnation } from "../incarnation.ts";
import type { Patches } from "./patches.ts";

type Fillable = ArrayBufferView | ArrayBuffer;

export function replaceRandomness(patches: Patches): void {
  const nodeCrypto = process.getBuiltinModule("node:crypto");
  patches.replaceInSimulation(Math, "random", (incarnation) => incarnation.random.float());
  for (const owner of new Set([crypto, nodeCrypto.webcrypto])) {
    patches.replaceInSimulation(owner, "getRandomValues", (incarnation, view) => incarnation.fillRandom(view));
    patches.replaceInSimulation(owner, "randomUUID", uuid);
  }
  patches.replaceInSimulation(nodeCrypto, "randomUUID", uuid);
  // Early releases of Node 26 lack randomUUIDv7.
  if (nodeCrypto.randomUUIDv7 !== undefined) patches.replaceInSimulation(nodeCrypto, "randomUUIDv7", uuidV7);
  patches.replaceInSimulation(
    nodeCrypto,
    "randomBytes",
    withCallback((incarnation, size: number) => incarnation.fillRandom(Buffer.alloc(size))),
  );
  patches.replaceInSimulation(nodeCrypto, "randomInt", withCallback(randomInt));
  patches.replaceInSimulation(nodeCrypto, "randomFill", withCallback(randomFill));
  patches.replaceInSimulation(nodeCrypto, "randomFillSync", randomFill);
}

/** Adds Node's optional last parameter: a callback that receives the result asynchronously. */
function withCallback<Args extends unknown[]>(generate: (incarnation: Incarnation, ...args: Args) => unknown) {
  return (incarnation: Incarnation, ...args: unknown[]): unknown => {
    const callback = args.at(-1);
    if (typeof callback !== "function") return generate(incarnation, ...(args as Args));
    const result = generate(incarnation, ...(args.slice(0, -1) as Args));
    return incarnation.nextTurn(() => callback(null, result));
  };
}

function randomInt(incarnation: Incarnation, first: number, second?: number): number {
  const [min, max] = second === undefined ? [0, first] : [first, second];
  if (!Number.isSafeInteger(min) || !Number.isSafeInteger(max) || min >= max)
    throw new RangeError(`randomInt needs integers with min < max, but got ${min} and ${max}`);
  return incarnation.random.integer({ from: min, to: max - 1 });
}

/** `offset` and `size` count elements, as in Node. */
function randomFill(incarnation: Incarnation, target: Fillable, offset = 0, size?: number): Fillable {
  const view = ArrayBuffer.isView(target) ? target : new Uint8Array(target);
  const unit = "BYTES_PER_ELEMENT" in view ? Number(view.BYTES_PER_ELEMENT) : 1;
  const [from, to] = [offset * unit, size === undefined ? view.byteLength : (offset + size) * unit];
  if (!(from >= 0 && from <= to && to <= view.byteLength)) throw new RangeError("offset + size is out of range");
  incarnation.fillRandom(new Uint8Array(view.buffer, view.byteOffset + from, to - from));
  return target;
}

/** Returns a version 4 UUID. */
function uuid(incarnation: Incarnation): string {
  const digits = incarnation.fillRandom(Buffer.alloc(16)).toString("hex");
  return digits.replace(/(.{8})(.{4}).(.{3}).(.{3})(.{12})/, `$1-$2-4$3-${incarnation.random.pick([..."89ab"])}$4-$5`);
}

/** Returns a version 7 UUID, whose first 48 bits are a timestamp. */
function uuidV7(incarnation: Incarnation): string {
  const time = incarnation.wallMs().toString(16).padStart(12, "0");
  return `${time.slice(0, 8)}-${time.slice(8)}-7${uuid(incarnation).slice(15)}`;
}
