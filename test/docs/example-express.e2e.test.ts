// The stores of examples/express, under the real express-session and express-rate-limit.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import path from "node:path";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { type Client, IndeterminateError } from "../../src/client/index.ts";
import { Testbed } from "../client/suite/testbed.ts";
import { inMemory } from "../client/suite/transports.ts";
import { eventually } from "../support/eventually.ts";
import { ROOT } from "../support/repository.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { openBrowser, skip } from "../web/browser.ts";
import { createApp, hitCounter, promisedSessions } from "./express-app.mjs";

/** Serves an app, and returns its URL. */
async function listen(t: TestContext, app: RequestListener): Promise<string> {
  const server = createServer(app).listen(0, "127.0.0.1");
  t.after(() => server.close().closeAllConnections());
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  return `http://127.0.0.1:${port}`;
}

/** Serves an app, and returns the function that sends it a request. */
async function serve(t: TestContext, app: RequestListener) {
  const url = await listen(t, app);
  return async (route: string, cookie = "") => {
    const response = await fetch(url + route, { headers: { cookie } });
    const { status, headers } = response;
    return { status, headers, text: await response.text(), cookie: headers.get("set-cookie")?.split(";")[0] };
  };
}

async function grantedTtlOf(client: Client, prefix: string): Promise<number | undefined> {
  const kv = await client.getKey(prefix, { prefix: true });
  return kv && (await client.leaseTime(kv.lease)).grantedTtlSeconds;
}

test("the Express example app from the README counts page views", async (t) => {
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

test("two Express apps share a session, which a request extends and a logout destroys", async (t) => {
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

for (const route of ["/logout", "/regenerate"]) {
  test(`a slow request that modifies the session doesn't restore it after ${route} on another worker`, async (t) => {
    await using testbed = await Testbed.start(inMemory);
    const other = await serve(t, createApp(testbed.client()));
    const pause = async (): Promise<void> => void (await other(route, cookie));
    const get = await serve(t, createApp(testbed.client(), { pause }));
    const { cookie } = await get("/login");
    assert.equal((await get("/slow-change", cookie)).status, 200);
    assert.equal((await get("/user", cookie)).text, "none");
  });
}

test("a regenerated session is saved, even with a copy of the old cookie", async (t) => {
  await using testbed = await Testbed.start(inMemory);
  const get = await serve(t, createApp(testbed.client()));
  const { cookie } = await get("/regenerate", (await get("/login")).cookie);
  assert.equal((await get("/user", cookie)).text, "ada");
});

test("the request that created a session doesn't restore it by saving it again", async (t) => {
  await using testbed = await Testbed.start(inMemory);
  const pause = async (id: string): Promise<void> => void (await promisedSessions(testbed.client()).destroy(id));
  const get = await serve(t, createApp(testbed.client(), { pause }));
  assert.equal((await get("/user", (await get("/slow-login")).cookie)).text, "none");
});

test("a save doesn't replace a session deletion that is waiting to be sent", async () => {
  await using testbed = await Testbed.start(inMemory);
  const store = promisedSessions(testbed.client());
  await store.set("id", { cookie: {} });
  const loaded = await store.get("id");
  await Promise.all([store.set("id", loaded), store.destroy("id"), store.set("id", { ...loaded, views: 1 })]);
  assert.equal(await store.get("id"), undefined);
});

test("a session deletion whose request is lost is repeated", async (t) => {
  await using testbed = await Testbed.start(inMemory);
  const client = testbed.client();
  const store = promisedSessions(client);
  await store.set("id", { cookie: {} });
  t.mock.method(client, "delete", () => Promise.reject(new IndeterminateError("unavailable", "lost")), { times: 1 });
  await store.destroy("id");
  assert.equal(await store.get("id"), undefined);
});

test("a session expires with its cookie, even if that has expired already", async (t) => {
  await using testbed = await Testbed.start(inMemory);
  const client = testbed.client();
  const get = await serve(t, createApp(client, { cookie: { maxAge: -1 } }));
  assert.equal((await get("/login")).text, "ada");
  await eventually("the session expires", async () => (await client.get("sessions/", { prefix: true })).count === 0);
});

test("two Express apps share a rate limit, which sets Retry-After and honors skipFailedRequests", async (t) => {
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

test("a store error fails the Express request, unless the rate limiter has passOnStoreError", async (t) => {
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

test("in Chromium, the page after a redirect sees the login or logout, even if writes are slow", {
  skip,
}, async (t) => {
  await using testbed = await Testbed.start(inMemory);
  const [client, writer] = [testbed.client(), testbed.client()];
  client.put = (...args) => sleep(300).then(() => writer.put(...args));
  client.update = (...args) => sleep(300).then(() => writer.update(...args));
  client.delete = (...args) => sleep(300).then(() => writer.delete(...args));
  const url = await listen(t, createApp(client));
  await using browser = await openBrowser();
  const page = await browser.newPage();
  for (let round = 0; round < 2; round++) {
    await page.goto(`${url}/login-redirect`);
    assert.equal(await page.textContent("body"), "ada");
    await page.goto(`${url}/logout-redirect`);
    assert.equal(await page.textContent("body"), "none");
  }
});

test("session store writes take effect in call order", async () => {
  await using testbed = await Testbed.start(inMemory);
  const store = promisedSessions(testbed.client());
  const large = { cookie: {}, text: "x".repeat(200_000) };
  assert.deepEqual((await Promise.all([store.set("id", large), store.get("id")]))[1], large);
  await Promise.all([store.set("id", large), sleep(0).then(() => store.destroy("id"))]);
  assert.equal(await store.get("id"), undefined);
});

test("session touches don't undo another worker's concurrent change", async () => {
  await using testbed = await Testbed.start(inMemory);
  const [one, other] = [promisedSessions(testbed.client()), promisedSessions(testbed.client())];
  const older = { cookie: {}, step: 1 };
  const newer = { cookie: {}, step: 2 };
  const touches = () => Array.from({ length: 10 }, () => one.touch("id", older));
  await one.set("id", older);
  await Promise.all([...touches(), other.set("id", newer), ...touches()]);
  assert.deepEqual(await one.get("id"), newer);
});

/** Returns a store that runs `interfere` once, between the read and the commit of its first touch. */
function storeWithConflict(client: Client, interfere: () => Promise<unknown>) {
  const transaction = client.transaction.bind(client);
  let interference: Promise<unknown> | undefined;
  client.transaction = (action) =>
    transaction(async (tx) => {
      const result = await action(tx);
      interference ??= interfere();
      await interference;
      return result;
    });
  return promisedSessions(client);
}

test("a session touch doesn't undo a logout between its read and its commit", async () => {
  await using testbed = await Testbed.start(inMemory);
  const other = promisedSessions(testbed.client());
  await other.set("id", { cookie: {} });
  await storeWithConflict(testbed.client(), () => other.destroy("id")).touch("id", { cookie: {} });
  assert.equal(await other.get("id"), undefined);
});

const sessionLasting = (seconds: number) => ({ cookie: { originalMaxAge: 1000 * seconds, expires: new Date() } });

test("a session touch that lengthens maxAge takes effect after a write conflict", async () => {
  await using testbed = await Testbed.start(inMemory);
  const client = testbed.client();
  const other = promisedSessions(testbed.client());
  const save = () => other.set("id", sessionLasting(60));
  await save();
  const loaded = await other.get("id");
  loaded.cookie.originalMaxAge = 86_400_000;
  await storeWithConflict(client, save).touch("id", loaded);
  assert.ok(Number(await grantedTtlOf(client, "sessions/")) > 86_000);
});

test("a slow request doesn't undo a save that shortened maxAge", async (t) => {
  await using testbed = await Testbed.start(inMemory);
  const client = testbed.client();
  const pause = async (): Promise<void> => {
    const kv = await client.getKey("sessions/", { prefix: true });
    await promisedSessions(client).set(kv?.keyText.slice("sessions/".length), sessionLasting(60));
  };
  const get = await serve(t, createApp(client, { pause, cookie: { maxAge: 86_400_000 } }));
  await get("/slow", (await get("/login")).cookie);
  assert.ok(Number(await grantedTtlOf(client, "sessions/")) <= 60);
});

for (const [name, cookie] of Object.entries({
  "without maxAge": {},
  "with an outdated rolling cookie": { originalMaxAge: 100_000, expires: new Date(1) },
})) {
  test(`a session ${name} lasts while it is used, and then expires even if its key remains`, async (t) => {
    await using testbed = await Testbed.start(inMemory);
    const client = testbed.client();
    const store = promisedSessions(client);
    t.mock.timers.enable({ apis: ["Date"], now: Date.now() });
    await store.set("id", { cookie });
    assert.equal(await grantedTtlOf(client, "sessions/"), 100);
    for (const idleMs of [99_000, 99_000, 101_000]) {
      t.mock.timers.tick(idleMs);
      await store.touch("id", { cookie });
      assert.equal((await store.get("id")) !== undefined, idleMs < 100_000);
    }
    assert.ok(await client.getKey("sessions/id"));
  });
}

test("a session touch extends the cookie's expiry time, but adds none to a cookie without one", async (t) => {
  await using testbed = await Testbed.start(inMemory);
  const store = promisedSessions(testbed.client());
  t.mock.timers.enable({ apis: ["Date"], now: Date.now() });
  await store.set("rolling", sessionLasting(60));
  await store.set("browser", { cookie: { expires: null } });
  t.mock.timers.tick(40_000);
  await store.touch("rolling", sessionLasting(60));
  t.mock.timers.tick(40_000);
  assert.equal(Date.parse((await store.get("rolling")).cookie.expires) - Date.now(), 20_000);
  assert.equal((await store.get("browser")).cookie.expires, null);
});

test("a rate limit counter that was overwritten keeps a valid count, and gets a TTL again", async () => {
  await using testbed = await Testbed.start(inMemory);
  const client = testbed.client();
  for (const [value, hits] of Object.entries({ "0": 1, "7": 8, "": 1, none: 1, "9007199254740991": 1 })) {
    await client.put("hits/ada", value);
    const { totalHits, resetTime } = await hitCounter(client).increment("ada");
    assert.deepEqual([totalHits, resetTime instanceof Date, await grantedTtlOf(client, "hits/")], [hits, true, 60]);
  }
});

test("a rate limit decrement neither starts a window nor leaves a negative count", async () => {
  await using testbed = await Testbed.start(inMemory);
  const client = testbed.client();
  const store = hitCounter(client);
  await store.decrement("ada");
  assert.equal(await client.getKey("hits/ada"), undefined);
  await store.increment("ada");
  await Promise.all([store.decrement("ada"), store.decrement("ada")]);
  assert.equal((await store.increment("ada")).totalHits, 1);
});
