import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { type EndpointOptions, serveEndpoint } from "./endpoints.ts";

const BROWSER = { accept: "text/html,application/xhtml+xml,*/*;q=0.8" };

for (const [name, hasUi, request, status] of [
  ["redirects a browser to the web UI", true, { headers: BROWSER }, 302],
  ["is not found if the web UI is disabled", false, { headers: BROWSER }, 404],
  ["is not found for curl", true, { headers: { accept: "*/*" } }, 404],
  ["is not found for Java's default client", true, { headers: { ...BROWSER, "user-agent": "Java/17" } }, 404],
  ["is not found for a POST", true, { method: "POST", headers: BROWSER }, 404],
] as const) {
  test(`the root path ${name}`, async () => {
    const options = { ui: hasUi ? async () => {} : undefined } as unknown as EndpointOptions;
    await using server = createServer((incoming, outgoing) => void serveEndpoint(options, incoming, outgoing));
    await once(server.listen(0, "127.0.0.1"), "listening");
    const { port } = server.address() as AddressInfo;
    const response = await fetch(`http://127.0.0.1:${port}/`, { ...request, redirect: "manual" });
    await response.text();
    assert.deepEqual([response.status, response.headers.get("location")], [status, status === 302 ? "ui/" : null]);
  });
}
