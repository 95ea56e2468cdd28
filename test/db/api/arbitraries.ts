// Generators for random headers and key-value pairs. They favour the boundary values at which a varint gets longer.

import * as fc from "fast-check";
import { encodeIds } from "../../../src/db/api/services/headers.ts";
import type { StoredKeyValue } from "../../../src/db/mvcc/index.ts";

export const number = fc.oneof(fc.constantFrom(0, 1, 127, 128, 16_383, 2 ** 28, 2 ** 31, 2 ** 53 - 1), fc.maxSafeNat());
export const id = fc.oneof(
  fc.constantFrom(0n, 127n, 2n ** 28n - 1n, 2n ** 28n, 2n ** 56n, 2n ** 63n, 2n ** 64n - 1n),
  fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }),
);
const bytes = fc.uint8Array({ maxLength: 300 });
export const header = fc
  .record({ clusterId: id, memberId: id, revision: number, raftTerm: number })
  .map((numbers) => ({ ...numbers, idFields: encodeIds(numbers) }));
export const keyValue: fc.Arbitrary<StoredKeyValue> = fc.record({
  key: bytes,
  value: bytes,
  createRevision: number,
  modRevision: number,
  version: number,
  lease: fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
});
