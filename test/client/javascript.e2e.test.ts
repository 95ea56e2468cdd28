// Tests calls from untyped JavaScript. Each call must work as intended, or fail with a clear one-line error.

import assert from "node:assert/strict";
import { after, afterEach, describe, mock, test } from "node:test";
import { inspect } from "node:util";
import { Client, compare, IndeterminateError, KV, op, RpcError } from "../../src/client/index.ts";
import { connectionOf } from "../../src/client/internal/index.ts";
import { eventually } from "../support/eventually.ts";
import { serveMember } from "../support/memory-host.ts";
import { PUBLIC_METHODS } from "./public-methods.ts";

// biome-ignore lint/suspicious/noExplicitAny: the compiler would reject these calls
type Untyped = any;

const served = await serveMember({ limits: { bcryptCost: 4 } });
const client = new Client({ endpoints: served.address });
const js: Untyped = {
  client,
  op,
  compare,
  auth: client.auth,
  cluster: client.cluster,
  maintenance: client.maintenance,
};
const JsClient: Untyped = Client;
after(async () => {
  client.close();
  await served[Symbol.asyncDispose]();
});

const emitted = mock.method(process, "emitWarning", () => undefined).mock;

function takeWarnings(): string[] {
  const warnings = emitted.calls.map((call) => String(call.arguments[0]));
  emitted.resetCalls();
  return warnings;
}

afterEach(() => assert.deepEqual(takeWarnings(), []));

async function grantedTtlOf(key: string): Promise<number> {
  const [kv] = (await client.get(key, { prefix: true })).kvs;
  return (await client.leaseTime(kv?.lease ?? 0n)).grantedTtlSeconds;
}

/** Makes the member apply the `nth` write from now, and then respond with a leader change error. */
function loseAnswer(nth: number): Disposable {
  const execute = served.member.execute.bind(served.member);
  let writes = 0;
  const replaced = mock.method(served.member, "execute", async (...args: Parameters<typeof execute>) => {
    const result = await execute(...args);
    if (++writes === nth) throw new RpcError("unavailable", "etcdserver: leader changed");
    return result;
  });
  return { [Symbol.dispose]: () => replaced.mock.restore() };
}

describe("a key with a time to live", () => {
  test("ttlSeconds accepts a fraction or a numeric string", async () => {
    for (const ttlSeconds of [99.2, "100"]) {
      await js.client.put("session", "v", { ttlSeconds });
      assert.equal(await grantedTtlOf("session"), 100);
    }
  });

  test("a rejected put with ttlSeconds leaks no lease", async () => {
    const before = await client.leases();
    await assert.rejects(client.put("", "v", { ttlSeconds: 100 }), { message: "etcdserver: key is not provided" });
    await assert.rejects(js.client.put("k", 5, { ttlSeconds: 100 }), TypeError);
    assert.deepEqual(await client.leases(), before);
  });

  test("an indeterminate put with ttlSeconds keeps its lease", async () => {
    using _ = loseAnswer(1);
    await assert.rejects(client.put("unsure", "v", { ttlSeconds: 100 }), IndeterminateError);
    assert.equal(await grantedTtlOf("unsure"), 100);
  });

  test("put rejects a lease object passed as its options", async () => {
    await assert.rejects(client.put("k", "v", await client.grantLease(100)), /pass the lease as an option/);
    await using lease = await client.lease(100);
    await assert.rejects(client.put("k", "v", lease), /pass the lease as an option/);
  });

  test("a put with ttlSeconds is not indeterminate if only the separate lease grant on an older cluster is", async (t) => {
    t.mock.getter(connectionOf(client).keyLeases, "isLikely", () => false);
    const cancel = new AbortController();
    t.mock.method(served.member, "execute", () => new Promise(() => cancel.abort()), { times: 1 });
    const put = client.put("unwritten", "v", { ttlSeconds: 100, signal: cancel.signal });
    await assert.rejects(put, { name: "RpcError", code: "cancelled" });
  });
});

describe("a lock with a callback", () => {
  for (const method of ["lock", "tryLock"]) {
    test(`${method} accepts options before or after the callback, and resolves with the callback's result`, async () => {
      const [action, options] = [() => grantedTtlOf("job/"), { ttlSeconds: 77 }];
      assert.equal(await js.client[method]("job", action), 60);
      assert.equal(await js.client[method]("job", undefined, action), 60);
      assert.equal(await js.client[method]("job", options, action), 77);
      assert.equal(await js.client[method]("job", action, options), 77);
      assert.equal(await client.lockHolder("job"), undefined);
    });

    test(`${method} releases the lock if the callback throws`, async () => {
      await assert.rejects(
        js.client[method]("job", () => assert.fail("its own")),
        { message: "its own" },
      );
      assert.equal(await client.lockHolder("job"), undefined);
    });
  }

  test("tryLock does not run the callback while the lock is held", async () => {
    assert.equal(await client.lock("job", () => client.tryLock("job", () => assert.fail("called"))), undefined);
  });

  test("a lock callback receives a fencing condition, and a signal that aborts when the lock is lost", async () => {
    await client.lock("job", async ({ key, signal, revision, held }) => {
      assert.equal(revision, (await client.lockHolder("job"))?.revision);
      assert.equal((await client.txn().when(held).commit()).succeeded, true);
      await client.delete(key);
      await eventually("the signal aborts", () => signal.aborted);
      assert.equal((await client.txn().when(held).commit()).succeeded, false);
    });
  });

  test("lock returns the callback's result even if the release fails", async () => {
    const other = new Client(served.address);
    const closing = (): string => {
      other.close();
      return "done";
    };
    assert.equal(await other.lock("abandoned", closing), "done");
  });
});

describe("lenient handling of unambiguous arguments", () => {
  test("a lease object is accepted in place of its ID", async () => {
    const lease = await client.lease(100);
    await client.put("own/1", "", { lease });
    await client.transaction((tx) => tx.put("own/2", "", { lease }));
    await client
      .txn()
      .when(compare.lease("own/1", "=", lease))
      .do(op.put("own/3", "", { lease }))
      .commit();
    await js.client.put("own/4", "", { lease: String(lease.id) });
    assert.equal((await client.leaseTime(lease, { keys: true })).keys.length, 4);
    lease.close();
    await client.revokeLease(lease);
    assert.equal((await client.get("own/", { prefix: true })).count, 0);
  });

  test("endpoints may be a single string, and timeouts may be numeric strings", async () => {
    const { address } = served;
    const forms = [address, [address], { endpoints: `${address}, ${address}` }, { endpoints: address, tls: false }];
    for (const options of [...forms, { endpoints: address, requestTimeoutMs: "9000" }]) {
      await using other = new JsClient(options);
      assert.equal((await other.get("nothing")).count, 0);
      assert.equal(typeof other.connection.requestTimeoutMs, "number");
    }
  });

  test("addUser accepts a password string in place of options", async () => {
    await using own = await serveMember({ limits: { bcryptCost: 4 } });
    await using root = new Client({ endpoints: own.address, credentials: { user: "root", password: "secret" } });
    await root.auth.addUser("root", "secret");
    await root.auth.grantRole("root", "root");
    await root.auth.enable();
    assert.deepEqual(await root.auth.users(), ["root"]);
  });

  test("console.log shows keys and values as text, and null options are treated as absent", async () => {
    await js.client.put("shown", "hello", { lease: null, ttlSeconds: null, signal: null });
    assert.match(inspect(await js.client.get("shown", { rangeEnd: null })), /keyText: 'shown',\s+text: 'hello'/);
  });

  test("observe needs no options", async () => {
    await using _ = await client.campaign("boss", "me");
    const leaders = client.observe("boss");
    assert.equal((await leaders.next()).value?.text, "me");
    await leaders.return();
  });

  test("the client accepts === and !==, arrays or single items in transactions, and the sort order DESC", async () => {
    await client.txn({ do: [op.put("n/1", "1"), op.put("n/2", "2")] }).commit();
    const holds = async (...when: unknown[]) =>
      (
        await js.client
          .txn()
          .when(...when)
          .commit()
      ).succeeded;
    assert.equal(await holds(js.compare.value("n/1", "===", "1")), true);
    assert.equal(await holds([js.compare.value("n/1", "!==", "1")]), false);
    assert.equal((await js.client.txn({ do: op.get("n/1") }).commit()).responses.length, 1);
    assert.equal((await js.client.txn().do(["n/1", "n/2"].map(js.op.get)).commit()).responses.length, 2);
    assert.equal((await js.client.getKey("n/", { prefix: true, order: "DESC", limit: "1" })).text, "2");
  });

  test("connection.unary without a kind is treated as a write and is not retried", async () => {
    using _ = loseAnswer(1);
    await assert.rejects(
      js.client.connection.unary(KV.method.put, { key: Buffer.from("raw") }, {}),
      IndeterminateError,
    );
    assert.equal((await client.getKey("raw"))?.version, 1);
  });
});

describe("loosely typed values", () => {
  test("a TTL of false or Infinity makes a permanent key", async () => {
    for (const ttlSeconds of [false, Number.POSITIVE_INFINITY]) {
      await js.client.put("permanent", "", { ttlSeconds });
      assert.equal((await client.getKey("permanent"))?.lease, 0n);
    }
  });

  test("a falsy options argument means none, and an unknown option without a value is absent", async () => {
    for (const options of [false, 0, "", { ttl: undefined, EX: null }]) {
      await js.client.put("falsy", "1", options);
      assert.equal(await js.client.increment("falsy", options === 0 ? false : options), 2);
      assert.equal(await js.client.lock("falsy", options, () => "held"), "held");
      assert.equal((await js.client.getKey("falsy", options)).lease, 0n);
    }
  });

  test("an AbortController serves as options", async () => {
    const controller = new AbortController();
    await client.get("k", controller);
    controller.abort();
    await assert.rejects(client.get("k", controller), { code: "cancelled" });
  });

  test("boolean options accept truthy values and words, and false is treated as absent for other options", async () => {
    await js.client.put("flag/1", "old", { lease: false });
    assert.equal((await js.client.put("flag/1", "new", { prevKv: "yes" })).prevKv?.text, "old");
    const none = { limit: false, revision: "", order: false, sortBy: false };
    assert.equal((await js.client.getKey("flag/", { prefix: "true", keysOnly: "false", ...none })).text, "new");
    assert.equal((await js.client.delete("flag/", { prefix: "false" })).deleted, 0);
    assert.equal((await js.client.delete("flag/1", Object.create({ prevKv: 2 }))).prevKvs.length, 1);
  });

  test("transaction lists may be any iterable", async () => {
    const nested = js.op.txn({ do: new Set([op.get("a"), op.get("b")]) });
    assert.equal((await js.client.txn().do(nested).commit()).responses[0].responses.length, 2);
  });

  test("a password may be a number or a Buffer", async () => {
    await using own = await serveMember({ limits: { bcryptCost: 4 } });
    await using root = new JsClient({
      endpoints: own.address,
      credentials: { user: "root", password: Buffer.from("1234") },
    });
    await root.auth.addUser("root", { password: 1234 });
    await root.auth.grantRole("root", "root");
    await root.auth.enable();
    assert.deepEqual(await root.auth.users(), ["root"]);
  });

  test("an overridden Client.get is used by getKey, but not by update or transaction", async () => {
    class Scoped extends Client {
      override get(...[key, options]: Parameters<Client["get"]>) {
        return super.get(`scope/${key}`, options);
      }
    }
    await using scoped = new Scoped(served.address);
    await client.put("scope/scoped", "inner");
    assert.equal((await scoped.getKey("scoped"))?.text, "inner");
    assert.equal(await scoped.update("scoped", () => undefined), undefined);
    assert.equal(await scoped.transaction((tx) => tx.getText("scoped")), undefined);
  });

  test("an application can assign its own `signal` property to a lock", async () => {
    await using lock = await client.lock("decorated");
    assert.equal(Object.assign(lock, { signal: "own" }).signal, "own");
  });

  test("Node's own signal is accepted after a test environment has replaced the global AbortSignal", async (t) => {
    const signal = AbortSignal.abort();
    t.mock.property(globalThis, "AbortSignal", class extends AbortSignal {});
    await assert.rejects(js.client.get("k", { signal }), { code: "cancelled" });
  });
});

test("a rejection after an attempt with an unknown outcome is indeterminate", async (t) => {
  const errors = [new RpcError("unavailable", "etcdserver: leader changed"), new RpcError("permission-denied", "no")];
  t.mock.method(served.member, "execute", () => Promise.reject(errors.shift()), { times: 2 });
  await assert.rejects(client.grantLease(100), { name: "IndeterminateError", code: "permission-denied" });
});

describe("an invalid argument fails with a one-line error and sends nothing", () => {
  const endpoints = served.address;
  const nothing = (): void => undefined;
  const polyfill = new (class AbortSignal extends EventTarget {
    aborted = false;
  })();
  const mistakes: readonly (readonly [call: () => unknown, message: RegExp])[] = [
    [() => new JsClient(), /^no endpoint is given; for example: new Client/],
    [() => new JsClient({ endpoints: [undefined] }), /endpoints must be "host:port" or a list/],
    [() => new JsClient({ endpoints: [new URL("http://a:1")] }), /a list of such strings, not a URL/],
    [() => new JsClient({ endpoints, requestTimeoutMs: "5s" }), /a number of milliseconds, not "5s"/],
    [() => new JsClient({ endpoints, credentials: "root:secret" }), /{ user, password }, not a string$/],
    [() => new JsClient({ endpoints, tls: { insecureSkipVerify: "never" } }), /true or false, not "never"/],
    [() => new JsClient({ endpoints, tls: { ca: { path: "ca.crt" } } }), /ca must be PEM text or { file }/],
    [() => new JsClient({ endpoints, ssl: true }), /"ssl" would be ignored; did you mean tls\?$/],
    [() => new Client({ endpoints: `http://${endpoints}`, tls: {} }), /every endpoint begins with http:/],
    [() => js.client.increment("k", 0), /pass the amount as an option: { by: 0 }$/],
    [() => js.client.put("k", "v", 60), /the options must be an object .*, not 60$/],
    [() => js.client.put("k", "v", "EX", 60), /the options must be an object .*, not "EX"$/],
    [() => js.client.put("k", "v", new Date()), /the options must be an object .*, not a Date$/],
    [() => js.client.put("k", "v", AbortSignal.timeout(1)), /the options must be an object .*, not an AbortSignal$/],
    [() => js.client.put("k", "v", { ttl: 5 }), /"ttl" would be ignored; did you mean ttlSeconds\?$/],
    [() => js.client.put("k", "v", { ttlSeconds: "" }), /ttlSeconds must be a number of seconds, not ""/],
    [() => client.put("k", "v", { ttlSeconds: 0 }), /ttlSeconds must be above 0, or Infinity/],
    [() => client.increment("k", { ttlSeconds: 0 }), /ttlSeconds must be above 0, or Infinity/],
    [() => client.put("k", "v", { ttlSeconds: 5, lease: 1n }), /ttlSeconds cannot be combined with lease/],
    [() => client.put("k", "v", { ttlSeconds: 5, ignoreLease: true }), /ttlSeconds cannot be combined with lease/],
    [() => js.client.put("k", 5), /the value is 5; convert it with JSON.stringify/],
    [() => js.client.put("k", { a: 1 }), /the value is an Object; convert/],
    [() => js.client.put("k", Promise.resolve("v")), /a Promise \(is an await missing\?\)$/],
    [() => js.client.get(undefined), /the key is undefined$/],
    [() => js.client.put("k", "v", { ttlSeconds: "5s" }), /ttlSeconds must be a number of seconds, not "5s"/],
    [() => client.put("k", "v", { ttlSeconds: -1 }), /ttlSeconds must be above 0/],
    [() => js.client.put("k", "v", { lease: 2 ** 60 }), /lease must be a bigint, or an object with the id/],
    [() => js.op.put("k", "v", { ttlSeconds: 5 }), /^op.put: a transaction can't grant the lease/],
    [() => js.client.transaction((tx: Untyped) => tx.put("k", "v", { ttlSeconds: -5 })), /^tx.put: ttlSeconds must be/],
    [() => js.client.get("k", nothing), /it takes no callback/],
    [() => js.client.delete("", { prefix: "users/" }), /prefix must be true or false, not "users\/"/],
    [() => js.client.get("k", { sortBy: "modRevision" }), /sortBy must be one of "key", /],
    [() => js.client.get("k", { signal: new AbortController() }), /an AbortSignal, not an AbortController/],
    [() => js.client.get("k", { signal: polyfill }), /signal must be an AbortSignal, not .* another class/],
    [() => js.client.watch("k", { signal: polyfill }), /signal must be an AbortSignal, not .* another class/],
    [() => js.client.lock("k", { signal: polyfill }), /signal must be an AbortSignal, not .* another class/],
    [() => js.client.update("k", "v"), /the change must be a function/],
    [() => js.client.watch("k", nothing), /no callback; write: for await/],
    [() => js.client.watch("k", {}, nothing), /no callback; write: for await/],
    [() => js.client.lease(), /ttlSeconds must be a number of seconds, not undefined/],
    [() => js.client.lock("k", 5000, nothing), /{ ttlSeconds, signal }, not 5000/],
    [() => js.client.lock(["a", "b"]), /the name must be a string or a Uint8Array, not an Array/],
    [() => js.client.lock("k", Promise.resolve()), /not a Promise/],
    [() => js.client.lock("k", {}, Promise.resolve()), /the last argument must be a function/],
    [() => js.client.campaign("k"), /the value must be a string/],
    [() => js.client.once("k", nothing, "rerun"), /the options must be an object/],
    [() => js.client.compact(), /the revision must be a whole number/],
    [() => js.compare.version("k", ">=", 1), /the relation must be "=", "!=", "<" or ">", not ">="/],
    [() => js.compare.modRevision("k", "=", undefined), /the operand must be a whole number/],
    [() => js.client.txn().when(true).commit(), /a condition must be made by compare/],
    [() => js.client.txn().do(Promise.resolve()).commit(), /an operation must be made by op/],
    [() => js.auth.addUser("u", true), /password must be a string, not a boolean$/],
    [() => js.auth.changePassword("u"), /password must be a string, not undefined/],
    [() => js.auth.grant("r", "rw", "k"), /type must be one of "read", /],
    [() => js.cluster.remove("m1"), /the member must be a bigint/],
    [() => js.client.connection.unary("Range", {}), /such as KV.method.range/],
    [() => js.client.connection.unary(KV.method.range, { key: "k" }), /key must be bytes; convert/],
  ];
  for (const [call, message] of mistakes) {
    test(String(call).replaceAll(/\s+/g, " "), async (t) => {
      const execute = t.mock.method(served.member, "execute");
      const isClear = (error: Error): boolean => message.test(error.message) && !error.message.includes("\n");
      await assert.rejects(async () => await call(), isClear);
      assert.equal(execute.mock.callCount(), 0);
    });
  }
});

describe("an unknown option", () => {
  test("the error suggests the closest valid option", async () => {
    const connect = (options: object) => new JsClient({ endpoints: served.address, ...options });
    const suggestions: readonly (readonly [call: () => unknown, option: string])[] = [
      [() => new JsClient({ hosts: served.address }), "endpoints"],
      [() => connect({ timeout: 1 }), "requestTimeoutMs"],
      [() => connect({ connectTimeout: 1 }), "dialTimeoutMs"],
      [() => connect({ credentials: { username: "u" } }), "user"],
      [() => connect({ tls: { servername: "m1" } }), "serverName"],
      [() => js.client.get("k", { timeout: 1 }), "signal"],
      [() => js.client.get("k", { limt: 1 }), "limit"],
      [() => js.client.put("k", "v", { leaseId: 1n }), "lease"],
      [() => js.client.put("k", "v", { EX: 1 }), "ttlSeconds"],
      [() => js.client.watch("k", { revision: 1 }), "startRevision"],
      [() => js.client.watch("k", { prev: true }), "prevKv"],
      [() => js.op.txn({ otherwize: [] }), "otherwise"],
    ];
    for (const [call, option] of suggestions)
      await assert.rejects(async () => await call(), new RegExp(`^TypeError: .*; did you mean ${option}\\?$`));
    assert.throws(() => connect({ color: 1 }), /known options: endpoints, tls, .*, dialKeepAliveTimeoutMs$/);
  });

  test("every client method rejects an unknown option", async () => {
    const closed = new Client(served.address);
    closed.close();
    const owners = {
      ...js,
      client: closed,
      auth: closed.auth,
      cluster: closed.cluster,
      maintenance: closed.maintenance,
    };
    const action = (): void => undefined;
    /** The arguments before the options, by the methods that take them. Other methods take one string. */
    const leading: readonly (readonly [RegExp, readonly unknown[]])[] = [
      [/\.(txn|leases|members|status|defragment|snapshot|enable|disable|rotateTokenKey|users|roles)$/, []],
      [/\.(put|campaign|changePassword|grantRole|revokeRole|revoke)$|cluster.update/, ["1", "1"]],
      [/client.(update|once|elect)$/, ["1", action]],
      [/\.transaction$/, [action]],
      [/\.grant$/, ["1", "read", "1"]],
      [/^compare/, ["1", "=", "1"]],
    ];
    for (const method of PUBLIC_METHODS.filter((name) => !/client.(close|getKey)/.test(name))) {
      const [owner = "", name = ""] = method.split(".");
      const [, args = ["1"]] = leading.find(([pattern]) => pattern.test(method)) ?? [];
      await assert.rejects(
        async () => await owners[owner][name](...args, { surplus: 1 }),
        new RegExp(`^TypeError: ${method}: the unknown option "surplus" would be ignored`),
      );
    }
  });
});

test("a lock's TTL that looks like milliseconds gets a warning", async () => {
  assert.equal(await client.lock("slow", { ttlSeconds: 30_000 }, () => grantedTtlOf("slow/")), 30_000);
  assert.match(takeWarnings().join(), /^ttlSeconds is 30000, .* if that is in milliseconds, pass 30$/);
});
