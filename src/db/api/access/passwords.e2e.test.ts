import assert from "node:assert/strict";
import { test } from "node:test";
import { systemClock } from "../../adapters/index.ts";
import { createApiHost } from "../host.ts";
import { Passwords } from "./passwords.ts";

const CONCURRENCY = 2;

/** Creates a Passwords instance whose fake hasher records each verification. Every user's password is "right". */
function countedPasswords(clock = systemClock) {
  const verified: string[] = [];
  const hasher = {
    concurrency: CONCURRENCY,
    hash: async (password: string) => `hash of ${password}`,
    async verify(password: string, passwordHash: string) {
      verified.push(password);
      await new Promise(setImmediate);
      return passwordHash.startsWith(`hash of ${password} `);
    },
  };
  const passwords = new Passwords(createApiHost(clock, { hasher }), { cost: 4 });
  const signIn = (
    name: string,
    password: string,
    { client = "10.0.0.1:1", requestBytes = 20, hashed = "right" } = {},
  ) => {
    let cancel = (): void => undefined;
    const onCancel = (listener: () => void): void => {
      cancel = listener;
    };
    const hashes = { passwordHash: `hash of ${hashed} for ${name}`, users: [] };
    return Object.assign(passwords.verify(name, hashes, password, { client, requestBytes, onCancel }), { cancel });
  };
  return { verified, signIn };
}

const times = <Item>(length: number, make: (at: number) => Item): Item[] => Array.from({ length }, (_, at) => make(at));

test("500 concurrent sign-ins of one user need only one bcrypt hash", async () => {
  const { verified, signIn } = countedPasswords();
  const results = await Promise.all(times(500, (at) => signIn("ann", "right", { client: `10.0.0.1:${at}` })));
  assert.deepEqual([results.every(Boolean), verified.length], [true, 1]);
});

test("a full queue of sign-ins with a cached password is served over several event loop iterations", async () => {
  let nowMs = 0;
  const { verified, signIn } = countedPasswords({ ...systemClock, now: () => nowMs++ });
  let answered = 0;
  const answers = times(2000, (at) => signIn("ann", "right", { client: `10.0.0.1:${at}` }).then(() => answered++));
  await answers[0];
  await new Promise(setImmediate);
  assert.ok(answered < 100, `${answered} responses in two event loop iterations`);
  await Promise.all(answers);
  assert.equal(verified.length, 1);
});

test("the password cache is invalidated by a password change, and when no sign-in is pending", async () => {
  const { verified, signIn } = countedPasswords();
  const results = await Promise.all([signIn("ann", "right"), signIn("ann", "right", { hashed: "new" })]);
  assert.deepEqual(results, [true, false]);
  assert.deepEqual([await signIn("ann", "right"), verified.length], [true, 3]);
});

test("the password cache does not speed up guessing: every attempt is queued, and every miss costs a hash", async () => {
  const { verified, signIn } = countedPasswords();
  const [honest, wrong] = [signIn("ann", "right"), signIn("ann", "wrong")];
  await honest;
  wrong.cancel(); // too late: its hash has begun
  const guesses = [wrong, signIn("ann", "wrong"), signIn("ann", "right")];
  const duringHash = new Promise((resolve) => process.nextTick(resolve, "no answer"));
  assert.equal(await Promise.race([...guesses, duringHash]), "no answer");
  assert.deepEqual(await Promise.all(guesses), [false, false, true]);
  assert.deepEqual(verified, ["right", "wrong", "wrong"]);
});

/** The name and the client of each wrong attempt. Root signs in from 10.0.0.1:1. */
const FLOODS: Readonly<Record<string, (at: number) => readonly [name: string, client: string]>> = {
  "for root, from another address": (at) => ["root", `10.0.0.2:${at}`],
  "for many names, from another address": (at) => [`guess${at}`, `10.0.0.2:${at}`],
  "for another user, from root's address": (at) => ["ann", `10.0.0.1:${at + 2}`],
  "for root, on another connection from root's address": () => ["root", "10.0.0.1:2"],
};

for (const [title, flood] of Object.entries(FLOODS)) {
  test(`wrong passwords ${title} don't lock root out, even if they fill the queue`, async () => {
    const { verified, signIn } = countedPasswords();
    const guess = (at: number) => signIn(flood(at)[0], "wrong", { client: flood(at)[1] });
    const before = times(2100, guess);
    const root = signIn("root", "right");
    const guesses = [...before, ...times(100, (at) => guess(2100 + at))];
    const outcomes = Promise.allSettled(guesses);
    assert.equal(await root, true);
    assert.ok(verified.indexOf("right") < 4 + CONCURRENCY, `after ${verified.indexOf("right")} hashes`);
    for (const pending of guesses) pending.cancel();
    const refused = (await outcomes).filter(
      (one) => one.status === "rejected" && one.reason.code === "resource-exhausted",
    );
    assert.ok(refused.length > 150);
    assert.ok(verified.length < 20, "cancelled attempts cost no hash");
  });
}

test("a sign-in does not wait for an earlier burst from the same client and user", async () => {
  const { verified, signIn } = countedPasswords();
  await Promise.all([...times(200, (at) => signIn("root", `wrong${at}`)), signIn("root", "right")]);
  assert.equal(verified.indexOf("right"), 1);
});

test("a queued sign-in does not starve while newer attempts keep arriving", async () => {
  const { verified, signIn } = countedPasswords();
  const guess = async (): Promise<void> => {
    while (!verified.includes("right") && verified.length < 100) await signIn("root", "wrong");
  };
  await Promise.all([guess(), signIn("root", "right"), guess(), guess()]);
  assert.ok(verified.indexOf("right") <= 4, `after ${verified.indexOf("right")} hashes`);
});

test("the sign-in queue limits large requests, so that they do not displace small ones", async () => {
  const { signIn } = countedPasswords();
  const large = times(20, () => signIn("ann", "wrong", { requestBytes: 1_000_000 }));
  const outcomes = await Promise.allSettled([...large, signIn("ann", "right")]);
  assert.equal(outcomes.filter(({ status }) => status === "rejected").length, 11);
  assert.deepEqual(outcomes.at(-1), { status: "fulfilled", value: true });
});

test("rejecting an unknown user takes as long as verifying the hash with the highest bcrypt cost", async () => {
  const passwords = new Passwords(createApiHost(systemClock), { cost: 4 });
  const users = [
    { passwordHash: await new Passwords(createApiHost(systemClock), { cost: 11 }).hash("right") },
    { passwordHash: undefined },
  ];
  const begin = performance.now();
  assert.equal(await passwords.verify("nobody", { passwordHash: undefined, users }, ""), false);
  assert.ok(performance.now() - begin > 40, "a hash of cost 4 takes 1 ms, one of cost 11 more than 100 ms");
});
