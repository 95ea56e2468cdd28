// The files of dist/site, and the headers with which every server sends them.
import { readFile } from "node:fs/promises";
import path from "node:path";
import { getSystemErrorMessage } from "node:util";
import { PACKAGE_ROOT } from "../index.ts";

/** The directory of the built pages. It has no subdirectories. */
export const SITE_DIRECTORY = path.join(PACKAGE_ROOT, "dist", "site");

const TYPES: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
};

/** No inline script, and nothing from another origin. */
const CONTENT_SECURITY_POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "font-src data:", // fonts are inside the style sheet
  "img-src 'self' data:",
  "connect-src 'self' blob:", // the web UI passes a trace to the viewer as a blob
  "worker-src blob:", // workers are text inside the page's script
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join("; ");

export interface SiteFile {
  /** The media type. */
  readonly type: string;
  readonly body: Buffer;
}

/** A response object from node:http or from Keelson's HTTP/2 server. */
interface SiteResponse {
  writeHead(status: number, headers: Record<string, string | number>): unknown;
  end(body?: Buffer): unknown;
}

/**
 * Reads a file of the site. Returns undefined if the file does not exist or the site has not been built. Rejects with a
 * one-line error if the file can't be read.
 */
export async function readSiteFile(name: string, directory = SITE_DIRECTORY): Promise<SiteFile | undefined> {
  const type = TYPES[path.extname(name)];
  if (type === undefined || !/^[\w-]+\.\w+$/.test(name)) return undefined;
  const file = path.join(directory, name);
  try {
    return { type, body: await readFile(file) };
  } catch (error) {
    const { code, errno } = error as NodeJS.ErrnoException;
    if (code === "ENOENT") return undefined;
    throw new Error(`cannot read ${file}: ${errno === undefined ? error : getSystemErrorMessage(errno)}`, {
      cause: error,
    });
  }
}

export function siteHeaders(type: string, length: number): Record<string, string | number> {
  return {
    "content-type": type,
    "content-length": length,
    "content-security-policy": CONTENT_SECURITY_POLICY,
    "cross-origin-resource-policy": "same-origin",
    "referrer-policy": "no-referrer",
    "x-content-type-options": "nosniff",
    "cache-control": "no-store",
  };
}

/** Responds to a GET or HEAD request with the file. */
export function sendSiteFile(
  { method }: { readonly method?: string | undefined },
  response: SiteResponse,
  { status = 200, type, body }: SiteFile & { readonly status?: number },
): void {
  response.writeHead(status, siteHeaders(type, body.length));
  response.end(method === "HEAD" ? undefined : body);
}
