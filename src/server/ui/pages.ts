// Serves GET /ui: the cluster's web UI and the other pages built from web/.
import { messageOf } from "../../base/index.ts";
import type { HttpRequest, HttpResponse } from "../../db/api/index.ts";
import { readSiteFile, type SiteFile, sendSiteFile } from "../../platform/package/site/index.ts";
import { processHost } from "../process-host.ts";

/** The placeholder shown until the web UI has been built. It reloads without JavaScript. */
const NOT_BUILT = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta http-equiv="refresh" content="1">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Keelson cluster</title>
<h1>The web UI is being built</h1>
<p>This takes a few seconds after <code>npm start</code>. The cluster is already serving clients.</p>
<p>If this page does not go away, run <code>npm run site</code> in your clone of Keelson.</p>
</html>
`;

/** Serves GET /ui and the static files below it. */
export async function servePage(path: string, request: HttpRequest, response: HttpResponse): Promise<void> {
  if (path === "/ui") {
    response.writeHead(301, { location: "ui/", "content-length": 0 }).end();
    return;
  }
  const name = path.slice("/ui/".length) || "cluster.html";
  const answer = await answerFor(name);
  if (answer.status === 503) response.setHeader("retry-after", 1);
  sendSiteFile(request, response, answer);
}

async function answerFor(name: string): Promise<SiteFile & { readonly status: number }> {
  const plain = (status: number, text: string) => ({
    status,
    type: "text/plain; charset=utf-8",
    body: Buffer.from(text),
  });
  try {
    const file = await processHost.poolShare.run(() => readSiteFile(name));
    if (file !== undefined) return { status: 200, ...file };
  } catch (error) {
    return plain(500, `${messageOf(error)}\nThe cluster is still serving clients.\n`);
  }
  if (name !== "cluster.html") return plain(404, "404 page not found\n");
  return { status: 503, type: "text/html; charset=utf-8", body: Buffer.from(NOT_BUILT) };
}
