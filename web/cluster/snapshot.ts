// Downloads a snapshot of the store as a file.
import { fromBase64, toUint8Array } from "./bytes.ts";
import { type MemberCalls, readResults } from "./member-calls.ts";

/**
 * Saves the file through the browser. Chunks are handed over as they arrive, so that the browser can spill them to
 * disk.
 */
export async function saveSnapshot(
  calls: MemberCalls,
  { name, received }: { readonly name: string; readonly received: (bytes: number) => void },
): Promise<void> {
  let file = new Blob();
  for await (const { blob } of readResults<{ blob?: string }>(await calls.open("maintenance/snapshot", {}))) {
    file = new Blob([file, toUint8Array(fromBase64(blob))]);
    received(file.size);
  }
  const link = document.createElement("a");
  link.href = URL.createObjectURL(file);
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}
