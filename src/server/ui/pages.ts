// The pages of web/ below /ui/: the cluster page first, the others beside it.
import type { HttpRequest, HttpResponse } from "../../db/api/index.ts";
import { readSiteFile } from "./site-files.ts";

/** No inline script, and nothing from another origin. Workers are made of text that the page's own script contains. */
const CONTENT_SECURITY_POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "font-src data:",
  "img-src 'self' data: blob:",
  "connect-src 'self' blob:",
  "worker-src blob:",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join("; ");

const HEADERS = {
  "content-security-policy": CONTENT_SECURITY_POLICY,
  "x-content-type-options": "nosniff",
  "referrer-policy": "no-referrer",
  "cache-control": "no-cache",
};

/** Reloads itself, without a script. */
const NOT_BUILT = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta http-equiv="refresh" content="1">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Keelson cluster</title>
<h1>The pages are being built</h1>
<p>This takes a few seconds after <code>npm start</code>. The cluster already serves its clients.</p>
<p>If this page stays, run <code>npm run site</code> in the clone of Keelson.</p>
</html>
`;

/** Answers GET /ui and all paths below it that are files of the site. */
export async function servePage(path: string, request: HttpRequest, response: HttpResponse): Promise<void> {
  if (path === "/ui") {
    response.writeHead(301, { location: "ui/", "content-length": 0 }).end();
    return;
  }
  const name = path.slice("/ui/".length) || "cluster.html";
  const file = await readSiteFile(name);
  if (typeof file === "string") {
    const body = Buffer.from(`${file}\nThe cluster serves its clients all the same.\n`);
    send(request, response, { status: 500, type: "text/plain; charset=utf-8", body });
  } else if (file !== undefined) send(request, response, { status: 200, ...file });
  else if (name === "cluster.html") {
    response.setHeader("retry-after", 1);
    send(request, response, { status: 503, type: "text/html; charset=utf-8", body: Buffer.from(NOT_BUILT) });
  } else
    send(request, response, {
      status: 404,
      type: "text/plain; charset=utf-8",
      body: Buffer.from("404 page not found\n"),
    });
}

function send(
  { method }: HttpRequest,
  response: HttpResponse,
  { status, type, body }: { readonly status: number; readonly type: string; readonly body: Buffer },
): void {
  response.writeHead(status, { ...HEADERS, "content-type": type, "content-length": body.length });
  response.end(method === "HEAD" ? undefined : body);
}
