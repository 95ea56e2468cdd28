// "Save as HTML": the page with its trace as one file.
import { savedPage } from "../../src/lab/trace/index.ts";
import { isGzip } from "../shared/gunzip.ts";

/** scripts/build-site.ts wraps this whole script in this function. */
declare const keelsonPage: () => void;

/** Downloads a self-contained page that shows a trace, which is plain or gzipped. */
export async function saveAsPage(name: string, file: Blob): Promise<void> {
  const isPacked = isGzip(new Uint8Array(await file.slice(0, 2).arrayBuffer()));
  const packed = isPacked ? file : await new Response(file.stream().pipeThrough(new CompressionStream("gzip"))).blob();
  const page = savedPage({
    name,
    kind: "trace",
    content: await base64Of(packed),
    script: `(${keelsonPage})()`,
  });
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob([page], { type: "text/html" }));
  link.download = `${name.replace(/(?:\/trace)?(?:\.jsonl?)?(?:\.gz)?$/, "")}.html`;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

function base64Of(blob: Blob): Promise<string> {
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(String(reader.result).replace(/^.*?,/, ""));
    reader.onerror = () => reject(reader.error);
    reader.readAsDataURL(blob);
  });
}
