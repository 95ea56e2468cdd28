// Tests that keelson/testing either simulates Node's web APIs and helpers as Node runs them, or names them in an error.
import assert from "node:assert/strict";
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
