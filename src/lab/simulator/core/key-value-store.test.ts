import assert from "node:assert/strict";
import test from "node:test";
import { Prng } from "../../../base/index.ts";
import { type CoreCommand, decodeCommand, encodeCommand } from "./command.ts";
import { KeyValueStore } from "./key-value-store.ts";

const write = (client: number, seq: number, what: Partial<CoreCommand>): CoreCommand => {
  return { client, seq, kind: "put", key: 0, value: "", expected: "", ...what };
};

test("KeyValueStore applies put, append and compare-and-set", () => {
  const store = new KeyValueStore();
  assert.equal(store.get(0), undefined);
  assert.equal(store.apply(write(0, 1, { kind: "append", value: "a" })), "ok");
  assert.equal(store.apply(write(0, 2, { kind: "append", value: "b" })), "ok");
  assert.equal(store.apply(write(0, 3, { kind: "cas", value: "c", expected: "a" })), "refused");
  assert.equal(store.get(0), "ab");
  assert.equal(store.apply(write(0, 4, { kind: "cas", value: "c", expected: "ab" })), "swapped");
  assert.equal(store.apply(write(0, 5, { key: 7, value: "d" })), "ok");
  assert.deepEqual([store.get(0), store.get(7)], ["c", "d"]);
});

test("KeyValueStore returns the original result for a duplicate write, even after a snapshot", () => {
  const store = new KeyValueStore();
  store.apply(write(1, 1, { value: "a" }));
  store.apply(write(2, 1, { kind: "cas", value: "b", expected: "a" }));
  store.apply(write(1, 2, { value: "a" }));
  const restored = KeyValueStore.decode(store.encode());
  for (const each of [store, restored]) {
    assert.equal(each.apply(write(2, 1, { kind: "cas", value: "b", expected: "a" })), "swapped");
    assert.equal(each.apply(write(1, 1, { value: "z" })), "old");
    assert.equal(each.get(0), "a");
  }
  assert.equal(restored.hash, store.hash);
});

test("the KeyValueStore hash is independent of the write order, and survives a snapshot round trip", () => {
  const prng = new Prng("store");
  const store = new KeyValueStore();
  const hashes = new Set<number>();
  for (let seq = 1; seq <= 300; seq++) {
    const kind = prng.pick(["put", "append", "cas"] as const);
    const key = prng.integer({ from: 0, to: 3 });
    store.apply(
      write(prng.integer({ from: 0, to: 4 }), seq, { kind, key, value: `${seq}`, expected: store.get(key) ?? "" }),
    );
    assert.equal(KeyValueStore.decode(store.encode()).hash, store.hash);
    hashes.add(store.hash);
  }
  assert.equal(hashes.size, 300, "every write changes the hash, because it updates the session");
  const [one, other] = [new KeyValueStore(), new KeyValueStore()];
  for (const client of [0, 1]) one.apply(write(client, 1, { key: client, value: "x" }));
  for (const client of [1, 0]) other.apply(write(client, 1, { key: client, value: "x" }));
  assert.equal(one.hash, other.hash);
});

test("a core command survives an encoding round trip", () => {
  for (const command of [
    write(9, 70_000, { kind: "put", key: 300, value: "v" }),
    write(0, 1, { kind: "append", value: ",1" }),
    write(3, 2, { kind: "cas", value: "", expected: "a,b" }),
  ]) {
    assert.deepEqual(decodeCommand(Uint8Array.from(encodeCommand(command))), command);
  }
});

test("a snapshot preserves values with any characters", () => {
  const store = new KeyValueStore();
  const value = "a\n\n1=\0n\0a;€😀\0\n";
  store.apply({ client: 0, seq: 1, kind: "put", key: 1, value, expected: "" });
  assert.equal(KeyValueStore.decode(store.encode()).get(1), value);
});

test("a cas with a large key and any characters survives an encoding round trip", () => {
  const command: CoreCommand = { client: 1, seq: 1, kind: "cas", key: 999_999_999, value: "€\n1", expected: "\0a;\n" };
  assert.deepEqual(decodeCommand(encodeCommand(command)), command);
});
