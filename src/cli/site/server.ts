// Serves the pages, and files for them, to the browser on this machine. It listens on loopback only, and answers only requests that name
// it as their host: a page of another site that reaches it through a name of its own (DNS rebinding) is refused.
import { createReadStream, statSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import path from "node:path";
import { pipeline } from "node:stream";
import { readSite } from "./site-files.ts";

/** A file's path, or its content. */
export type SiteFile = string | { readonly name: string; readonly content: Buffer };

/** What to show. */
export interface SiteOptions {
  /** The page to open, such as "trace.html". */
  readonly page: string;
  /** Files that the page reads. Their places follow in its address, as `file=files/0/NAME`; those of several files as `list=files.json`. */
  readonly files?: readonly SiteFile[];
  /** What follows # in the address. */
  readonly fragment?: string;
  /** Default: any free one. */
  readonly port?: number;
}

export interface ServedSite {
  /** The page's address. */
  readonly url: string;
  close(): Promise<void>;
}

const TYPES: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".svg": "image/svg+xml",
  ".woff2": "font/woff2",
  ".json": "application/json",
};

/** Scripts and styles of the site's own files only; fonts are inside its style sheet, workers inside its scripts. */
const HEADERS = {
  "content-security-policy":
    "default-src 'none'; script-src 'self'; style-src 'self'; font-src 'self' data:; img-src 'self' data:; " +
    "connect-src 'self'; worker-src blob:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  "cross-origin-resource-policy": "same-origin",
  "referrer-policy": "no-referrer",
  "x-content-type-options": "nosniff",
  "cache-control": "no-store",
};

/** The places of several files, which would make an address too long to print, and at some hundred too long to request. */
const LIST = "files.json";

/** Serves the site until it is closed. */
export async function serveSite({ page, files = [], fragment, port = 0 }: SiteOptions): Promise<ServedSite> {
  const site = await readSite();
  const places = new Map(files.map((file, number) => [`files/${number}/${nameOf(file)}`, file]));
  const list = { name: LIST, content: Buffer.from(JSON.stringify([...places.keys()])) };
  const server = createServer((request, response) => {
    const name = askedFor(request);
    if (typeof name === "number") return refuse(response, name);
    const file = name === LIST ? list : places.get(name);
    if (typeof file === "string") return sendFile(response, file);
    const content = file?.content ?? site.get(name === "" ? "index.html" : name);
    if (content === undefined) return refuse(response, 404);
    const type = TYPES[path.extname(name)] ?? TYPES[".html"];
    response.writeHead(200, { ...HEADERS, "content-type": type, "content-length": content.length }).end(content);
  });
  await new Promise<void>((resolve, reject) => {
    server.once("error", reject).listen(port, "127.0.0.1", resolve);
  });
  const { port: taken } = server.address() as AddressInfo;
  const url = new URL(page, `http://127.0.0.1:${taken}/`);
  if (places.size > 1) url.searchParams.set("list", LIST);
  else for (const place of places.keys()) url.searchParams.append("file", place);
  if (fragment !== undefined) url.hash = fragment;
  return {
    url: url.href,
    async close() {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}

/** The course runner calls every trace trace.jsonl: the run's name is that of its directory. */
function nameOf(file: SiteFile): string {
  if (typeof file !== "string") return file.name;
  const name = path.basename(file);
  const directory = path.basename(path.dirname(path.resolve(file)));
  return name.startsWith("trace.jsonl") ? path.posix.join(directory, name) : name;
}

/** The name of a file of the site; or the status with which the request is refused. */
function askedFor({ method, url = "/", headers, socket }: IncomingMessage): string | number {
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
  response.writeHead(status, { ...HEADERS, "content-type": "text/plain" }).end(`${status}\n`);
}

/** Read anew for each request, so that reloading the page shows a file that has grown. */
function sendFile(response: ServerResponse, file: string): void {
  let size: number;
  try {
    size = statSync(file).size;
  } catch {
    return refuse(response, 404);
  }
  response.writeHead(200, { ...HEADERS, "content-type": "application/octet-stream", "content-length": size });
  if (size === 0) {
    response.end();
    return;
  }
  // Its end is fixed: a writer may still append to it.
  pipeline(createReadStream(file, { end: size - 1 }), response, () => {});
}
