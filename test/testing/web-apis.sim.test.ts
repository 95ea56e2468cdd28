// Tests that keelson/testing either simulates Node's web APIs and helpers as Node runs them, or names them in an error.
import assert from "node:assert/strict";
import { getEventListeners, once } from "node:events";
import { openAsBlob, readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import util from "node:util";
import { locks } from "node:worker_threads";
import { simulate } from "../../src/testing/index.ts";

const ignore = (): void => undefined;
const REFUSED: readonly (readonly [api: string, call: () => unknown])[] = [
  ["navigator.locks", () => navigator.locks.request("visits", ignore)],
  ["navigator.locks", () => locks.query()],
  ...["throttle", "debounce"]
    .filter((name) => name in util)
    .map((name) => [`util.${name}`, () => Reflect.get(util, name)(ignore, 1, 1)] as const),
];

test("an API that uses the real clock or is shared by all apps fails any seed, even if its error is caught", async () => {
  for (const [api, call] of REFUSED) {
    let isLater = false;
    const simulation = simulate({ seeds: 2, onSeed: () => (isLater = true) }, async () => {
      if (isLater) await Promise.try(call).catch(ignore);
    });
    await assert.rejects(simulation, { message: new RegExp(`^seed 2 .*the test used ${api} at .*web-apis`) });
  }
  assert.equal(await navigator.locks.request("visits", () => "real"), "real");
});

test("forms and blobs reach a service and an app's server, and come back unchanged", () =>
  simulate({ seeds: 1 }, async (sim) => {
    sim.service("forms", { fetch: async (request: Request) => new Response(await request.formData()) });
    sim.app("echo", () => {
      createServer((request, response) =>
        request.pipe(response.setHeader("content-type", request.headers["content-type"] ?? "")),
      ).listen(80);
    });
    await sim.sleep(100);
    const bytes = Uint8Array.from({ length: 70_000 }, (_, at) => at);
    const files = {
      parts: new Blob([bytes, "end"], { type: "image/png" }),
      empty: new Blob([], { type: "text/plain" }),
      source: await openAsBlob(import.meta.filename, { type: "text/plain" }),
    };
    assert.equal(await files.source.text(), readFileSync(import.meta.filename, "utf8"));
    const form = new FormData();
    form.set("to", "änn");
    for (const [name, file] of Object.entries(files)) form.set(name, file, `${name}.bin`);
    const contentOf = async (blob: Blob) => [blob.type, await blob.bytes()];
    for (const host of ["forms", "echo"]) {
      const received = await (await fetch(new Request(`http://${host}/`, { method: "POST", body: form }))).formData();
      assert.equal(received.get("to"), "änn");
      for (const [name, file] of Object.entries(files))
        assert.deepEqual(await contentOf(received.get(name) as File), await contentOf(file));
    }
    for (const body of Object.values(files)) {
      const response = await fetch("http://echo/", { method: "PUT", body });
      assert.deepEqual(await contentOf(await response.blob()), await contentOf(body));
    }
  }));

test("a blob's stream can be cancelled, or read into a buffer", () =>
  simulate({ seeds: 1 }, async () => {
    await new Blob(["abc"]).stream().cancel();
    const reader = new Blob(["abc"]).stream().getReader({ mode: "byob" });
    const read = async () => Buffer.from((await reader.read(new Uint8Array(2))).value ?? []).toString();
    assert.deepEqual([await read(), await read(), await read()], ["ab", "c", ""]);
  }));

test("AbortSignal.any behaves as it does outside a simulation", async () => {
  const observe = (): readonly unknown[] => {
    const events: unknown[] = [];
    const source = new AbortController();
    source.signal.addEventListener("abort", (event) => {
      events.push("source", combined.aborted);
      event.stopImmediatePropagation();
    });
    const combined = AbortSignal.any([source.signal]);
    combined.addEventListener("abort", () => events.push("combined", combined.reason));
    events.push(getEventListeners(source.signal, "abort").length);
    source.abort("why");
    assert.throws(() => AbortSignal.any([undefined as never]), TypeError);
    return events;
  };
  const real = observe();
  await simulate({ seeds: 1 }, () => assert.deepEqual(observe(), real));
});

test("a server reports its address, its connections and its closing as it does outside a simulation", async () => {
  const observe = async (): Promise<readonly unknown[]> => {
    const events: unknown[] = [];
    const server = createServer(async (_, response) => {
      events.push(await util.promisify(server.getConnections.bind(server))());
      server.close((error) => events.push("closed", error));
      events.push(server.listening, server.address());
      setTimeout(() => response.setHeader("connection", "close").end(() => events.push("sent")), 1);
    });
    for (let round = 0; round < 2; round++) {
      await once(server.listen(0, "127.0.0.1").unref().ref(), "listening");
      const { port, ...address } = server.address() as AddressInfo;
      events.push(server.listening, address);
      await Promise.all([once(server, "close"), fetch(`http://127.0.0.1:${port}/`)]);
    }
    await assert.rejects(server[Symbol.asyncDispose](), { code: "ERR_SERVER_NOT_RUNNING" });
    return events;
  };
  const real = await observe();
  await simulate({ seeds: 1 }, async () => assert.deepEqual(await observe(), real));
});
