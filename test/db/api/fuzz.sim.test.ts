// Fuzzes the client port with random bytes, corrupt frames and well-formed messages with random content. The member
// must not crash, and must keep serving requests. Set KEELSON_SEED to generate different inputs.
import assert from "node:assert/strict";
import net from "node:net";
import { test } from "node:test";
import {
  create,
  type DescEnum,
  type DescField,
  type DescMessage,
  type DescMethod,
  type MessageShape,
  toBinary,
  toJson,
} from "@bufbuild/protobuf";
import * as grpc from "@grpc/grpc-js";
import { Prng } from "../../../src/base/index.ts";
import { GATEWAY_PATHS } from "../../../src/db/api/gateway/gateway-paths.ts";
import {
  Auth,
  Cluster,
  Election,
  KV,
  Lease,
  Lock,
  Maintenance,
  Watch,
} from "../../../src/protocol/etcd/proto/index.ts";
import { type ServedMember, serveMember } from "../../support/memory-host.ts";
import { TestClient } from "./grpc-client.ts";
import { bytes } from "./text.ts";

const seed = Number(process.env["KEELSON_SEED"] ?? 20261124);
const replay = `KEELSON_SEED=${seed} node --test test/db/api/fuzz.sim.test.ts`;

const KEYS = ["", "\0", "a", "b", "c", "d", "\xff"];
const NUMBERS = [0n, 1n, 2n, 3n, 5n, -1n, -5n, 2n ** 62n, -(2n ** 63n), 2n ** 63n - 1n, 9_000_000_001n];

/** Generates a random message, which may have invalid enum values, any oneof case, lists and nested messages. */
function anyMessage(schema: DescMessage, prng: Prng, depth = 0): MessageShape<DescMessage> {
  const message = create(schema);
  for (const field of schema.fields) {
    if (prng.chance(0.5)) continue;
    const value = anyField(field, prng, depth);
    if (value === undefined) continue;
    if (field.oneof === undefined) Reflect.set(message, field.localName, value);
    else Reflect.set(message, field.oneof.localName, { case: field.localName, value });
  }
  return message;
}

function anyField(field: DescField, prng: Prng, depth: number): unknown {
  const one = (): unknown => {
    if (field.message !== undefined) return depth > 4 ? undefined : anyMessage(field.message, prng, depth + 1);
    if (field.enum !== undefined) return anyEnum(field.enum, prng);
    if (field.scalar !== undefined) return anyScalar(field.scalar, prng);
    return undefined;
  };
  if (field.fieldKind !== "list") return one();
  return Array.from({ length: prng.integer({ from: 0, to: 4 }) }, one).filter((value) => value !== undefined);
}

function anyEnum(schema: DescEnum, prng: Prng): number {
  return prng.chance(0.8) ? prng.pick(schema.values).number : prng.pick([9, -1, 2 ** 31 - 1]);
}

function anyScalar(type: number, prng: Prng): unknown {
  const [BOOL, STRING, BYTES, UINT32, UINT64] = [8, 9, 12, 13, 4];
  if (type === BOOL) return prng.chance(0.5);
  if (type === STRING) return prng.pick(["", "http://127.0.0.1:1", "\u{1f600}", "x".repeat(300)]);
  if (type === BYTES) return bytes(prng.pick(KEYS));
  if (type === UINT32) return prng.integer({ from: 0, to: 2 ** 31 });
  return type === UINT64 ? BigInt.asUintN(64, prng.pick(NUMBERS)) : prng.pick(NUMBERS);
}

const METHODS: readonly DescMethod[] = [KV, Watch, Lease, Cluster, Maintenance, Auth, Lock, Election].flatMap(
  ({ methods }) => methods,
);

/** Sends one message and resolves with the gRPC status code. Streams are cancelled after their first response. */
function callOnce(client: grpc.Client, method: DescMethod, message: Uint8Array): Promise<number> {
  const path = `/${method.parent.typeName}/${method.name}`;
  const identity = (value: Buffer): Buffer => value;
  return new Promise((resolve) => {
    const call = client.makeBidiStreamRequest(path, identity, identity, { deadline: Date.now() + 20_000 });
    call.on("data", () => {
      if (method.methodKind !== "unary") call.cancel();
    });
    call.on("error", () => undefined);
    call.on("status", ({ code }) => resolve(code));
    // A lock or a watcher may wait forever.
    if (method.methodKind !== "unary" || /^(Lock|Campaign)$/.test(method.name)) setTimeout(() => call.cancel(), 20);
    call.write(Buffer.from(message));
    call.end();
  });
}

const CHEAP_HASHES = { limits: { bcryptCost: 4 } };

/** A random message may have raised an alarm, after which the member rejects puts. */
async function disarmAlarms({ member }: ServedMember): Promise<void> {
  for (const alarm of member.alarms.list()) await member.alarms.deactivate(alarm, "cluster");
}

test(`gRPC messages with random content never cause an internal error (${replay})`, async () => {
  await using served = await serveMember(CHEAP_HASHES);
  const client = new grpc.Client(served.address, grpc.credentials.createInsecure());
  using sane = new TestClient(served.address);
  const prng = new Prng(seed);
  const codes = new Map<number, number>();
  for (let round = 0; round < 30; round++) {
    const calls = METHODS.map((method) =>
      callOnce(client, method, toBinary(method.input, anyMessage(method.input, prng))),
    );
    for (const code of await Promise.all(calls)) codes.set(code, (codes.get(code) ?? 0) + 1);
    await disarmAlarms(served);
    await sane.call(KV, "put", { key: bytes("sane") });
  }
  client.close();
  assert.equal(codes.get(grpc.status.INTERNAL), undefined, "an internal error");
  assert.ok((codes.get(0) ?? 0) > 100 && (codes.get(3) ?? 0) > 50, JSON.stringify([...codes]));
});

test(`the server survives truncated gRPC messages with flipped bits (${replay})`, async () => {
  await using served = await serveMember(CHEAP_HASHES);
  const client = new grpc.Client(served.address, grpc.credentials.createInsecure());
  using sane = new TestClient(served.address);
  const prng = new Prng(seed + 1);
  for (let round = 0; round < 20; round++) {
    const calls = METHODS.map((method) => {
      const message = toBinary(method.input, anyMessage(method.input, prng));
      for (let count = prng.integer({ from: 0, to: 3 }); count > 0 && message.length > 0; count--) {
        const at = prng.integer({ from: 0, to: message.length - 1 });
        message[at] = (message[at] ?? 0) ^ (1 << prng.integer({ from: 0, to: 7 }));
      }
      return callOnce(client, method, message.subarray(0, prng.integer({ from: 0, to: message.length })));
    });
    await Promise.all(calls);
    await disarmAlarms(served);
    await sane.call(KV, "put", { key: bytes("sane") });
  }
  client.close();
});

test(`the JSON gateway survives random and malformed requests (${replay})`, async () => {
  await using served = await serveMember(CHEAP_HASHES);
  using sane = new TestClient(served.address);
  const prng = new Prng(seed + 3);
  const statuses = new Map<number, number>();
  for (let round = 0; round < 15; round++) {
    const answers = METHODS.filter(({ name }) => name !== "RangeStream").map(async (method) => {
      const text = JSON.stringify(toJson(method.input, anyMessage(method.input, prng), { useProtoFieldName: true }));
      const cut = prng.chance(0.3) ? prng.integer({ from: 0, to: text.length }) : text.length;
      const body = prng.chance(0.7) ? text.slice(0, cut) : text.replace(/["\d]/, prng.pick(["{", "-", "\0", "99999"]));
      const [path] = [...GATEWAY_PATHS].find(([, to]) => to === `/${method.parent.typeName}/${method.name}`) ?? [""];
      const response = await fetch(`http://${served.address}${path}`, {
        method: "POST",
        body,
        signal: AbortSignal.timeout(/^(Lock|Campaign|Watch|Observe)$/.test(method.name) ? 200 : 20_000),
      }).catch(() => undefined); // blocked locks and idle watches time out
      await response?.body?.cancel();
      return response?.status ?? 0;
    });
    for (const status of await Promise.all(answers)) statuses.set(status, (statuses.get(status) ?? 0) + 1);
    await disarmAlarms(served);
    await sane.call(KV, "put", { key: bytes("sane") });
  }
  assert.ok((statuses.get(200) ?? 0) > 100 && (statuses.get(400) ?? 0) > 50, JSON.stringify([...statuses]));
});

test(`the client port survives random bytes and corrupt HTTP/2 frames (${replay})`, async () => {
  await using served = await serveMember(CHEAP_HASHES);
  using sane = new TestClient(served.address);
  const recorded = await recordedCall();
  const prng = new Prng(seed + 2);
  for (let round = 0; round < 300; round++) {
    const image =
      round % 3 === 0
        ? Buffer.from(
            Array.from({ length: prng.integer({ from: 0, to: 200 }) }, () => prng.integer({ from: 0, to: 255 })),
          )
        : Buffer.from(recorded);
    for (let count = prng.integer({ from: 0, to: 8 }); count > 0 && image.length > 0; count--) {
      const at = prng.integer({ from: Math.min(round % 3 === 1 ? 24 : 0, image.length - 1), to: image.length - 1 });
      image[at] = prng.integer({ from: 0, to: 255 });
    }
    await sendAndLeave(served.address, image.subarray(0, prng.integer({ from: 0, to: image.length })));
    if (round % 50 === 0) await sane.call(KV, "put", { key: bytes("sane") });
  }
  await sane.call(KV, "put", { key: bytes("sane") });
});

/** The bytes that a real client writes for a few calls. */
async function recordedCall(): Promise<Uint8Array> {
  await using served = await serveMember(CHEAP_HASHES);
  const pieces: Uint8Array[] = [];
  const [host, port] = served.address.split(":");
  const proxy = net.createServer((socket) => {
    const upstream = net.connect(Number(port), host);
    socket.on("data", (piece: Buffer) => pieces.push(piece));
    socket.pipe(upstream).pipe(socket);
    for (const one of [socket, upstream]) one.on("error", () => undefined);
  });
  await new Promise<void>((resolve) => proxy.listen(0, "127.0.0.1", resolve));
  const address = proxy.address();
  assert.ok(address !== null && typeof address === "object");
  {
    using client = new TestClient(`127.0.0.1:${address.port}`);
    await client.call(KV, "put", { key: bytes("a"), value: bytes("1") });
    await client.call(KV, "range", { key: bytes("a") });
    const watch = client.stream(Watch, "watch");
    watch.send({ requestUnion: { case: "createRequest", value: { key: bytes("a") } } });
    await watch.next();
    watch.cancel();
  }
  proxy.close();
  return Buffer.concat(pieces);
}

function sendAndLeave(address: string, image: Uint8Array): Promise<void> {
  const [host, port] = address.split(":");
  return new Promise((resolve) => {
    const socket = net.connect(Number(port), host, () => {
      socket.write(image, () => setTimeout(() => socket.destroy(), 5));
    });
    socket.on("data", () => undefined);
    socket.on("error", () => undefined);
    socket.on("close", () => resolve());
  });
}
