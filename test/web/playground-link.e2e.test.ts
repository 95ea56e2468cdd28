// Tests that playground links round-trip, whatever the user has typed.
import assert from "node:assert/strict";
import { test } from "node:test";
import { formatLink, readLink } from "../../web/playground/link.ts";
import { formatAction, parseAction, type UserAction } from "../../web/playground/user-actions.ts";

const put = (value: string, at = 900): UserAction => ({ verb: "put", args: ["a1", "k0", value], at });

test("a short playground link is human-readable", async () => {
  const acts: readonly UserAction[] = [
    { verb: "crash", args: ["a3"], at: 1060 },
    { verb: "cut", args: ["a1+a2"], at: 2210.5 },
  ];
  const link = await formatLink({ plan: { seed: "112", size: 5, acts }, at: 3010 }, "0.1.0");
  assert.equal(link, "#seed=112&at=3010&do=crash:a3@1060,cut:a1+a2@2210.5&v=0.1.0");
});

test("special characters round-trip through a playground link", async () => {
  for (const value of ["a,b@1:c&d=e#f%", "<img src=x onerror=alert(1)>", "ü→😀", "", "a+b>c"]) {
    const act = put(value);
    assert.deepEqual(parseAction(formatAction(act)), act);
    const { plan, unrecognized } = await readLink(
      await formatLink({ plan: { seed: "x&y", size: 7, acts: [act] }, at: 1 }, "0.1.0"),
    );
    assert.deepEqual({ plan, misread: unrecognized }, { plan: { seed: "x&y", size: 7, acts: [act] }, misread: [] });
  }
});

test("a playground link with many actions is compressed", async () => {
  const acts = Array.from({ length: 200 }, (_, place) => put(`value ${place}`, place));
  const link = await formatLink({ plan: { seed: "1", size: 5, acts }, at: 1 }, "0.1.0");
  assert.match(link, /&z=/);
  assert.ok(link.length < 3000, `${link.length} characters`);
  assert.deepEqual((await readLink(link)).plan.acts, acts);
});

test("readLink reports unrecognized parts of a link, and keeps the rest", async () => {
  const { plan, at, unrecognized } = await readLink(
    "#seed=3&members=99&at=x&do=crash:a1@5,explode:a1@6,crash:../x@7&z=!!",
  );
  assert.deepEqual([plan.seed, plan.size, at], ["3", 5, 0]);
  assert.deepEqual(plan.acts, [{ verb: "crash", args: ["a1"], at: 5 }]);
  assert.deepEqual(unrecognized, ["members=99", "at=x", "z", "explode:a1@6", "crash:../x@7"]);
});

test("readLink reports every part that has no influence on the run", async () => {
  for (const [link, expected] of [
    ["#seed=1&seed=2&sed=3&bug=nope&at=-5", ["seed=1", "sed=3", "bug=nope", "at=-5"]],
    ["#question=2", ["question=2"]],
    ["#lesson=election&question=99&answer=1", ["question=99"]],
    ["#do=cut:a1+a9@5,drop:c1>a8*1@6,lead:a1:a7@7", ["cut:a1+a9@5", "drop:c1>a8*1@6", "lead:a1:a7@7"]],
    ["#seed=1&members=3&writer=1&bug=two-votes&at=1.5&do=add:a1:a4@5,crash:a4@6,put:a1:k0:a9@7&v=1", []],
  ] as const) {
    assert.deepEqual((await readLink(link)).unrecognized, expected, link);
  }
});

test("only writer=1 switches the background client on", async () => {
  for (const [field, hasWriter, ignored] of [
    ["writer=1", true, []],
    ["writer=0", undefined, []],
    ["writer=no", undefined, ["writer=no"]],
  ] as const) {
    const { plan, unrecognized } = await readLink(`#seed=1&${field}`);
    assert.deepEqual([plan.hasWriter, unrecognized], [hasWriter, ignored], field);
  }
});
