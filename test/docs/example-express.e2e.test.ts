// The stores of examples/express, under the real express-session and express-rate-limit.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import path from "node:path";
import { type TestContext, test } from "node:test";
import type { Client } from "../../src/client/index.ts";
import { Testbed } from "../client/suite/testbed.ts";
import { inMemory } from "../client/suite/transports.ts";
import { eventually } from "../support/eventually.ts";
import { ROOT } from "../support/repository.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { createApp } from "./express-app.mjs";

/** Serves an app, and returns the function that sends it a request. */
async function serve(t: TestContext, app: RequestListener) {
  const server = createServer(app).listen(0, "127.0.0.1");
  t.after(() => server.close().closeAllConnections());
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  return async (route: string, cookie = "") => {
    const response = await fetch(`http://127.0.0.1:${port}${route}`, { headers: { cookie } });
    const { status, headers } = response;
    return { status, headers, text: await response.text(), cookie: headers.get("set-cookie")?.split(";")[0] };
  };
}

async function grantedTtlOf(client: Client, prefix: string): Promise<number | undefined> {
  const kv = await client.getKey(prefix, { prefix: true });
  return kv && (await client.leaseTime(kv.lease)).grantedTtlSeconds;
}

test("the app of the README counts views", async (t) => {
  await using testbed = await Testbed.start(inMemory);
  const urlOf = (name: string) => import.meta.resolve(name.replace("./", "../../examples/express/"));
  const [, code = ""] =
    /```js\n(.*?)```/s.exec(readFileSync(path.join(ROOT, "examples/express/README.md"), "utf8")) ?? [];
  const file = path.join(temporaryDirectory(), "app.mjs");
  writeFileSync(
    file,
    code.replaceAll(/from "(.*)"/g, (_, name: string) => `from "${urlOf(name)}"`),
  );
  const get = await serve(t, (await import(file)).createApp(testbed.client(), "secret"));
  const { text, headers } = await get("/", (await get("/")).cookie);
  assert.deepEqual([text, headers.get("x-ratelimit-remaining")], ["2", "98"]);
});

test("two apps share a session, which a request extends and a logout ends", async (t) => {
  await using testbed = await Testbed.start(inMemory);
  const client = testbed.client();
  const [one, other] = [await serve(t, createApp(client)), await serve(t, createApp(testbed.client()))];
  const { cookie } = await one("/login");
  assert.equal(await grantedTtlOf(client, "sessions/"), 86_400);
  await client.update((await client.get("sessions/", { prefix: true })).kvs[0]?.key ?? "", (kv) => kv?.value, {
    ttlSeconds: 500,
  });
  assert.equal((await other("/user", cookie)).text, "ada");
  assert.equal(await grantedTtlOf(client, "sessions/"), 86_400);
  await other("/logout-unawaited", cookie);
  await eventually("the session is gone", async () => (await one("/user", cookie)).text === "none");
});

test("a slow request doesn't undo a logout", async (t) => {
  await using testbed = await Testbed.start(inMemory);
  const pause = async (): Promise<void> => void (await get("/logout", cookie));
  const get = await serve(t, createApp(testbed.client(), { pause }));
  const { cookie } = await get("/login");
  await get("/slow", cookie);
  assert.equal((await get("/user", cookie)).text, "none");
});

test("a session expires with its cookie, even if that has expired already", async (t) => {
  await using testbed = await Testbed.start(inMemory);
  const client = testbed.client();
  const get = await serve(t, createApp(client, { cookie: { maxAge: -1 } }));
  assert.equal((await get("/login")).text, "ada");
  await eventually("the session expires", async () => (await client.get("sessions/", { prefix: true })).count === 0);
});

test("two apps share a limit, which tells when to retry, and spares failed requests if asked to", async (t) => {
  await using testbed = await Testbed.start(inMemory);
  const client = testbed.client();
  const one = await serve(t, createApp(client, { limits: { windowMs: 900_000 } }));
  const other = await serve(
    t,
    createApp(testbed.client(), { limits: { windowMs: 900_000, skipFailedRequests: true } }),
  );
  await client.increment("hits/ada", { by: 0, ttlSeconds: 500 }); // a window that began 400 s ago
  await other("/limited/500");
  await eventually("the hit is taken back", async () => (await client.getKey("hits/ada"))?.text === "0");
  const admitted = await Promise.all([one, other, one].map((get) => get("/limited/200")));
  const { status, headers } = await one("/limited/200");
  assert.deepEqual([...admitted.map((answer) => answer.status), status], [200, 200, 200, 429]);
  const seconds = Number(headers.get("retry-after"));
  assert.ok(seconds > 0 && seconds <= 501, `Retry-After: ${seconds}`);
  await one("/reset");
  assert.equal((await other("/limited/200")).status, 200);
  assert.equal(await grantedTtlOf(client, "hits/"), 900);
});

test("a store's error fails the request, unless the limiter may pass it", async (t) => {
  await using testbed = await Testbed.start(inMemory);
  t.mock.method(console, "error", () => {});
  const client = testbed.client();
  const strict = await serve(t, createApp(client));
  const lenient = await serve(t, createApp(client, { limits: { passOnStoreError: true } }));
  const { cookie } = await strict("/login");
  client.close();
  const answers = await Promise.all([strict("/user", cookie), strict("/limited/200"), lenient("/limited/200")]);
  assert.deepEqual(
    answers.map(({ status }) => status),
    [500, 500, 200],
  );
});
