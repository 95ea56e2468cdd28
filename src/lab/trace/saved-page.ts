// A self-contained HTML page: the viewer's script, with a trace or a checker's violation embedded in it.
import { escapeHtml } from "../../base/index.ts";

export interface SavedPage {
  /** The name of the original file. */
  readonly name: string;
  /** The kind of content: a trace, or a `ViolationPicture` of src/lab/checker as JSON. */
  readonly kind: "trace" | "violation";
  /** Gzipped, in Base64. */
  readonly content: string;
  /** The built viewer, trace.js of the site. */
  readonly script: string;
}

/** The element that holds the content. The viewer reads it instead of a file. */
export const SAVED_CONTENT_ID = "content";

/** The content security policy forbids all requests, so that a trace's content cannot trigger any. */
const POLICY =
  "default-src 'none'; script-src 'unsafe-inline'; style-src 'unsafe-inline'; font-src data:; img-src data:";

export function savedPage({ name, kind, content, script }: SavedPage): string {
  const title = escapeHtml(name);
  return `<!doctype html>
<html lang="en">
  <head>
    <meta charset="utf-8">
    <meta http-equiv="Content-Security-Policy" content="${POLICY}">
    <meta name="viewport" content="width=device-width, initial-scale=1">
    <meta name="color-scheme" content="light dark">
    <link rel="icon" href="data:,">
    <title>${title}</title>
    <script type="application/octet-stream" id="${SAVED_CONTENT_ID}" data-kind="${kind}" data-name="${title}">${content}</script>
  </head>
  <body>
    <script>${escapeScript(script)}</script>
  </body>
</html>
`;
}

/** These sequences occur only in the script's string literals, where an added backslash is harmless. */
function escapeScript(script: string): string {
  return script.replaceAll(/<(?=\/script|!--)/gi, "<\\");
}
