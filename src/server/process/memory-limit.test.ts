import assert from "node:assert/strict";
import { test } from "node:test";
import { STORE_SHARE, StoreTooLargeError } from "../../db/replica/index.ts";
import { loadConfig } from "../config/server-config.ts";
import { explainTooLarge, fitToLimits, memoryBudget, type ProcessLimits } from "./memory-limit.ts";

const MIB = 1024 * 1024;
const AMPLE: ProcessLimits = {
  heap: 4096 * MIB,
  memory: 16_384 * MIB,
  data: Number.POSITIVE_INFINITY,
  addressSpace: Number.POSITIVE_INFINITY,
};
const LIMITS = ["heap", "memory", "data", "addressSpace"] as const;
const { config } = loadConfig([], {});

/** Extracts the required size from an error message, which must contain exactly one. */
function neededBytes(message: string): number {
  const [figure, ...others] = message.matchAll(/to at least (\d+) MiB/g);
  assert.ok(figure !== undefined && others.length === 0, message);
  return Number(figure[1]) * MIB;
}

function refusalUnder(limits: ProcessLimits): string | undefined {
  try {
    fitToLimits(config, limits);
    return undefined;
  } catch (error) {
    return String(error);
  }
}

test("with ample memory, only the heap limits the store", () => {
  const { storeBytes, bufferBytes } = memoryBudget(AMPLE);
  assert.deepEqual([storeBytes, bufferBytes], [4032 * MIB, 128 * MIB]);
  assert.deepEqual(fitToLimits(config, AMPLE), { config, warnings: [] });
});

test("the container's memory limit caps the store's memory budget, even if the heap limit is higher", () => {
  const storeMib = (memoryMib: number): number => memoryBudget({ ...AMPLE, memory: memoryMib * MIB }).storeBytes / MIB;
  assert.deepEqual([192, 256, 512, 1024].map(storeMib), [32, 64, 192, 448]);
});

test("a store that an earlier release filled in a container of 256 MiB still opens there", () => {
  const acceptedBytes = STORE_SHARE * 192 * MIB;
  assert.ok(memoryBudget({ ...AMPLE, heap: 256 * MIB, memory: 256 * MIB }).capacityBytes > 1.2 * acceptedBytes);
});

for (const limit of LIMITS) {
  test(`an insufficient ${limit} limit is rejected, and the error states the exact minimum`, () => {
    const bytes = neededBytes(refusalUnder({ ...AMPLE, [limit]: 32 * MIB }) ?? "accepted");
    assert.equal(refusalUnder({ ...AMPLE, [limit]: bytes }), undefined);
    assert.notEqual(refusalUnder({ ...AMPLE, [limit]: bytes - MIB }), undefined);
  });

  test(`the ${limit} limit suggested for an oversized store is enough to open it and accept writes`, () => {
    const memoryBytes = 1000 * MIB;
    const error = new StoreTooLargeError({ memoryBytes, capacityBytes: 0 });
    const bytes = neededBytes(explainTooLarge(error, { ...AMPLE, [limit]: 1024 * MIB }));
    const { storeBytes, capacityBytes } = memoryBudget({ ...AMPLE, [limit]: bytes });
    assert.ok(STORE_SHARE * storeBytes >= memoryBytes && capacityBytes >= storeBytes);
  });
}

test("an address space limit lowers the quota, and the warning states the limit that the full quota needs", () => {
  const fitted = fitToLimits(config, { ...AMPLE, addressSpace: 8192 * MIB });
  assert.equal(fitted.config.quotaBytes, 512 * MIB);
  const addressSpace = Number(/needs (\d+) MiB/.exec(fitted.warnings.join())?.[1]) * MIB;
  assert.deepEqual(fitToLimits(config, { ...AMPLE, addressSpace }), { config, warnings: [] });
});
