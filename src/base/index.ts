// Leaf functions that two or more folders need; this folder imports nothing.
export { AssertionError, assert, unreachable } from "./assert.ts";
export { ByteReader } from "./byte-reader.ts";
export { ByteWriter } from "./byte-writer.ts";
export { concatBytes, isSameBytes, setUint64, uint64, viewOf } from "./bytes.ts";
export type { Alarm, AlarmType, ClusterMember, MemberAttributes, MemberId } from "./cluster.ts";
export { crc32c } from "./crc32c.ts";
export { Heap } from "./heap.ts";
export { escapeHtml } from "./html.ts";
export { printable, printableLines } from "./printable.ts";
export { Prng } from "./prng.ts";
export { MessageReader, MessageWriter } from "./protobuf.ts";
export { didYouMean, similarNames } from "./similar-names.ts";
export { Slab, unshared } from "./slab.ts";
export { finish, type Steps } from "./steps.ts";
export { isSystemError } from "./system-error.ts";
export { TransientMap } from "./transient-map.ts";
export { decodeText, encodeText } from "./utf8.ts";
