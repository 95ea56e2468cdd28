// Makes blobs readable in virtual time. Node streams a blob with a real timer, and reads a file's blob in the thread
// pool. The buffered methods of a blob in memory, such as `bytes`, use neither.
import fs from "node:fs";
import { currentIncarnation, type Patches } from "../../lab/engine/index.ts";

export function simulateBlobs(patches: Patches): void {
  const readers = {
    stream: streamOf,
    textStream: (blob: Blob) => streamOf(blob).pipeThrough(new TextDecoderStream()),
  };
  // Early releases of Node 26 lack textStream and openAsBlobSync.
  for (const [name, read] of Object.entries(readers).filter(([each]) => each in Blob.prototype))
    patches.wrap(
      Object(Blob.prototype),
      name,
      (original) =>
        function () {
          return currentIncarnation() === undefined ? original.call(this) : read(this as Blob);
        },
    );
  patches.replaceInSimulation(fs, "openAsBlob", async (_, file, options) => readBlob(file, options));
  if ("openAsBlobSync" in fs)
    patches.replaceInSimulation(fs, "openAsBlobSync", (_, file, options) => readBlob(file, options));
}

function readBlob(file: fs.PathLike, options?: fs.OpenAsBlobOptions): Blob {
  return new Blob([fs.readFileSync(file)], { type: options?.type ?? "" });
}

function streamOf(blob: Blob): ReadableStream<Uint8Array<ArrayBuffer>> {
  return new ReadableStream({
    type: "bytes",
    async pull(controller) {
      // A byte stream rejects an empty chunk.
      if (blob.size > 0) controller.enqueue(await blob.bytes());
      controller.close();
      controller.byobRequest?.respond(0);
    },
  });
}
