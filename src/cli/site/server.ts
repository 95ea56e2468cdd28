// A local web server for the pages and the files that they show. It listens on loopback only. It refuses requests for
// another host name, so a foreign page can't reach it by DNS rebinding.
import { createReadStream, statSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import path from "node:path";
import { pipeline } from "node:stream";
import { readSiteFile, type SiteFile, sendSiteFile, siteHeaders } from "../../platform/package/site/index.ts";
import { requireBuilt } from "./require-built.ts";

/** A file's path, or its content. */
type ShownFile = string | { readonly name: string; readonly content: Buffer };

export interface SiteOptions {
  /** The page to open, such as "trace.html". */
  readonly page: string;
  /** Files that the page reads. Its address names one file as `file=files/0/NAME`, and several as `list=files.json`. */
  readonly files?: readonly ShownFile[];
  /** The fragment of the address, without the #. */
  readonly fragment?: string;
  /** Defaults to any free port. */
  readonly port?: number;
}

export interface ServedSite {
  /** The page's address. */
  readonly url: string;
  close(): Promise<void>;
}

const OCTET_STREAM = "application/octet-stream";

/**
 * The resource that lists the files if there are several. Putting their paths in the URL would make it too long to
 * print, and with a few hundred files too long to request.
 */
const FILE_LIST_PATH = "files.json";

/** Serves the site until it is closed. */
export async function serveSite({ page, files = [], fragment, port = 0 }: SiteOptions): Promise<ServedSite> {
  await requireBuilt(page);
  const filesByUrlPath = new Map(files.map((file, number) => [`files/${number}/${displayName(file)}`, file]));
  const contentOf = async (name: string): Promise<SiteFile | undefined> => {
    if (name === FILE_LIST_PATH)
      return { type: "application/json", body: Buffer.from(JSON.stringify([...filesByUrlPath.keys()])) };
    const file = filesByUrlPath.get(name);
    return typeof file === "object"
      ? { type: OCTET_STREAM, body: file.content }
      : await readSiteFile(name || "index.html");
  };
  const server = createServer((request, response) => {
    const name = requestedFile(request);
    if (typeof name === "number") return refuse(response, name);
    const file = filesByUrlPath.get(name);
    if (typeof file === "string") return streamFile(response, file);
    contentOf(name).then(
      (content) => (content === undefined ? refuse(response, 404) : sendSiteFile(request, response, content)),
      () => refuse(response, 500),
    );
  });
  await new Promise<void>((resolve, reject) => {
    server.once("error", reject).listen(port, "127.0.0.1", resolve);
  });
  const { port: boundPort } = server.address() as AddressInfo;
  const url = new URL(page, `http://127.0.0.1:${boundPort}/`);
  if (filesByUrlPath.size > 1) url.searchParams.set("list", FILE_LIST_PATH);
  else for (const urlPath of filesByUrlPath.keys()) url.searchParams.append("file", urlPath);
  if (fragment !== undefined) url.hash = fragment;
  return {
    url: url.href,
    async close() {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

/** Returns a file's display name. Every course trace is called trace.jsonl, so its directory name is included. */
function displayName(file: ShownFile): string {
  if (typeof file !== "string") return file.name;
  const name = path.basename(file);
  const directory = path.basename(path.dirname(path.resolve(file)));
  return name.startsWith("trace.jsonl") ? path.posix.join(directory, name) : name;
}

/** Returns the requested file name, or an HTTP error status if the request is rejected. */
function requestedFile({ method, url = "/", headers, socket }: IncomingMessage): string | number {
  const hosts = ["127.0.0.1", "localhost"].map((host) => `${host}:${socket.localPort}`);
  if (headers.host === undefined || !hosts.includes(headers.host.toLowerCase())) return 403;
  if (method !== "GET" && method !== "HEAD") return 405;
  try {
    return decodeURIComponent(url.replace(/[?#].*$/s, "").slice(1));
  } catch {
    return 400;
  }
}

function refuse(response: ServerResponse, status: number): void {
  sendSiteFile(response.req, response, { status, type: "text/plain", body: Buffer.from(`${status}\n`) });
}

/** Read again for each request, so that reloading the page shows a file that has grown. */
function streamFile(response: ServerResponse, file: string): void {
  let size: number;
  try {
    size = statSync(file).size;
  } catch {
    return refuse(response, 404);
  }
  response.writeHead(200, siteHeaders(OCTET_STREAM, size));
  if (size === 0) {
    response.end();
    return;
  }
  // Stop at the announced length, because a writer may still be appending to the file.
  pipeline(createReadStream(file, { end: size - 1 }), response, () => {});
}
