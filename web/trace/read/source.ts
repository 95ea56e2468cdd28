// Trace sources: a local file, a URL on the page's own server, or data embedded in the page.
import { SAVED_CONTENT_ID, type SavedPage } from "../../../src/lab/trace/index.ts";
import { fileUrl } from "../../shared/file-url.ts";

export interface Source {
  /** The file's name, with its folder where that distinguishes runs. */
  readonly name: string;
  /**
   * Opens the source, or throws an Error with a user-facing message. Read the stream to its end or cancel it, because a
   * browser allows only six connections per server.
   */
  open(): Promise<Content>;
}

export interface Content {
  readonly stream: ReadableStream<Uint8Array>;
  /** The size of the content, or undefined if the server doesn't report it. */
  readonly bytes: number | undefined;
}

export function fileSource(file: File): Source {
  return { name: file.name, open: async () => ({ stream: file.stream(), bytes: file.size }) };
}

/**
 * Returns the sources named in the page's URL, without fetching any trace. Each `file=URL` parameter names one trace,
 * and `list=URL` names a JSON array of trace URLs. Throws an Error with a user-facing message.
 */
export async function sourcesFromUrl(): Promise<readonly Source[]> {
  const params = new URLSearchParams(location.search);
  const list = params.get("list");
  const response = new Response(list === null ? "[]" : (await urlSource(list).open()).stream);
  const listed: unknown = await response.json().catch(() => undefined);
  if (!Array.isArray(listed)) throw new Error(`The link’s “list=${list}” does not name a list of traces.`);
  return [...params.getAll("file"), ...listed.map(String)].map(urlSource);
}

function urlSource(path: string): Source {
  const url = fileUrl(path);
  const name = /^files\/\d+\/(.+)/.exec(path)?.[1] ?? path.split("/").at(-1) ?? path;
  if (url.origin !== location.origin || url.protocol === "file:") {
    throw new Error(`${name} is not on the server of this page. Save it, and drop it here.`);
  }
  return {
    name,
    async open() {
      const response = await fetch(url).catch(() => {
        throw new Error("The viewer's server is not responding. Run the command again.");
      });
      if (!response.ok) {
        throw new Error(
          response.status === 404
            ? `${name} no longer exists.`
            : `${name}: the server responded with status ${response.status}.`,
        );
      }
      const length = Number(response.headers.get("content-length") ?? Number.NaN);
      return { stream: response.body ?? new Blob([]).stream(), bytes: Number.isFinite(length) ? length : undefined };
    },
  };
}

/** Returns the data embedded in a saved page, if any. See src/lab/trace/saved-page.ts. */
export function embeddedSource(kind: SavedPage["kind"]): Source | undefined {
  const holder = document.getElementById(SAVED_CONTENT_ID);
  if (holder === null || holder.dataset["kind"] !== kind) return undefined;
  const text = atob(holder.textContent ?? "");
  const packed = Uint8Array.from(text, (character) => character.charCodeAt(0));
  return fileSource(new File([packed], holder.dataset["name"] ?? "trace"));
}
