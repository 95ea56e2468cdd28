// Tests a proxy that responds with an HTML error page. Calls and streams must report the HTTP status and the
// corresponding gRPC code.
import assert from "node:assert/strict";
import { once } from "node:events";
import http2 from "node:http2";
import { test } from "node:test";
import { Client } from "../../../src/client/index.ts";
import { portOf } from "../../support/cluster/ports.ts";

for (const [status, code] of [
  [403, "permission-denied"],
  [404, "unimplemented"],
  [502, "unavailable"],
] as const) {
  test(`a proxy error page with HTTP status ${status} fails a get and a watch with ${code}`, async (t) => {
    const proxy = http2.createServer((_, response) => {
      response.writeHead(status, { "content-type": "text/html" }).end("<html>no upstream</html>");
    });
    await once(proxy.listen(0, "127.0.0.1"), "listening");
    t.after(() => proxy.close());
    await using client = new Client({ endpoints: [`127.0.0.1:${portOf(proxy)}`], requestTimeoutMs: 1000 });
    const expected = { code, message: new RegExp(`not from a gRPC server: HTTP status ${status}`) };
    await assert.rejects(client.get("a"), expected);
    await assert.rejects(client.watch("a").ready(), expected);
  });
}
