// Garbage collection for the buffers of a member in a small container.
//
// Buffers lie outside V8's heap, and V8 collects old ones only after they have grown by 64 MiB. A large value is copied
// several times on its way to the disk, so a burst of puts leaves that much garbage within a second. A container of
// 256 MiB cannot hold that much in addition to its keys.
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/** V8's own threshold. */
const V8_GROWTH_BYTES = 64 * 1024 * 1024;
const CHECK_MS = 20;

/** Collects garbage whenever buffers have grown by `growthBytes`, unless V8 does so earlier. */
export function collectBuffers(growthBytes: number): void {
  if (growthBytes >= V8_GROWTH_BYTES) return;
  setFlagsFromString("--expose-gc");
  const collect: () => void = runInNewContext("gc");
  setFlagsFromString("--no-expose-gc"); // cached code is valid only under the same flags
  let lowestBytes = externalBytes();
  setInterval(() => {
    const bytes = externalBytes();
    lowestBytes = Math.min(lowestBytes, bytes);
    if (bytes - lowestBytes < growthBytes) return;
    collect();
    lowestBytes = externalBytes();
  }, CHECK_MS).unref();
}

function externalBytes(): number {
  return getHeapStatistics().external_memory;
}
