import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import "../../../../test/support/seeded-properties.ts";
import { command as storeCommand } from "../../../../test/db/mvcc/arbitraries.ts";
import { type Command, MemoryEngine, type RangeRequest, type RequestOp, Store } from "../../mvcc/index.ts";
import { decodeProposal, encodeProposal, proposalIdOf } from "./command-codec.ts";
import type { ClusterCommand, MemberCommand } from "./member-command.ts";

const id = fc.record({
  member: fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }),
  incarnation: fc.nat(2 ** 32 - 1),
  number: fc.nat(Number.MAX_SAFE_INTEGER),
});
const memberId = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n });
const text = fc.string({ unit: "grapheme" });
const urls = fc.array(text, { maxLength: 3 });
const clusterCommand: fc.Arbitrary<ClusterCommand> = fc.oneof(
  fc.record({ type: fc.constant("member-add" as const), id: memberId, peerUrls: urls, isLearner: fc.boolean() }),
  fc.record({ type: fc.constantFrom("member-remove" as const, "member-promote" as const), id: memberId }),
  fc.record({ type: fc.constant("member-update" as const), id: memberId, peerUrls: urls }),
  fc.record({ type: fc.constant("member-publish" as const), id: memberId, name: text, clientUrls: urls }),
  fc.record({ type: fc.constant("cluster-version" as const), version: fc.nat() }),
  fc.record({
    type: fc.constant("bootstrap" as const),
    members: fc.array(fc.record({ id: memberId, name: text, peerUrls: urls, clientUrls: urls }), { maxLength: 3 }),
  }),
  fc.record({
    type: fc.constant("alarm" as const),
    action: fc.constantFrom("activate" as const, "deactivate" as const),
    alarm: fc.record({ memberId, type: fc.constantFrom("nospace" as const, "corrupt" as const) }),
  }),
);

test("cluster commands survive an encoding round trip", async () => {
  await fc.assert(
    fc.property(id, clusterCommand, (proposal, command) => {
      const bytes = encodeProposal(proposal, command);
      assert.equal(described(decodeProposal(bytes)), described(command));
      assert.equal(described(proposalIdOf(bytes)), described(proposal));
    }),
  );
});

test("store commands survive an encoding round trip, apart from default values", async () => {
  await fc.assert(
    fc.property(id, storeCommand, (proposal, command) => {
      const found = decodeProposal(encodeProposal(proposal, command));
      assert.equal(described(found && withDefaults(found)), described(withDefaults(command)));
    }),
  );
});

test("applying a decoded command has the same effect as applying the original", async () => {
  await fc.assert(
    fc.property(fc.array(storeCommand, { maxLength: 30 }), (commands) => {
      const [direct, decoded] = [new Store(new MemoryEngine()), new Store(new MemoryEngine())];
      for (const [number, command] of commands.entries()) {
        const found = decodeProposal(encodeProposal({ member: 1n, incarnation: 2, number }, command));
        assert.equal(described(decoded.apply(asStoreCommand(found))), described(direct.apply(command)));
      }
      assert.equal(decoded.hash(), direct.hash());
    }),
    { numRuns: 50 },
  );
});

test("commands with large values or many operations survive an encoding round trip", () => {
  const value = new Uint8Array(1_500_000).fill(7);
  const put: RequestOp = { type: "put", request: { key: new Uint8Array([1]), value } };
  const success = Array.from(
    { length: 300 },
    () => ({ type: "range", request: { key: value.subarray(0, 20_000) } }) as const,
  );
  for (const command of [
    put,
    { type: "txn", request: { compare: [], success: [put, ...success], failure: [] } },
  ] as const) {
    const bytes = encodeProposal({ member: 1n, incarnation: 2, number: 3 }, command);
    const found = decodeProposal(bytes);
    assert.equal(described(found && withDefaults(found)), described(withDefaults(command)));
  }
});

test("decodeProposal rejects truncated input, and never throws on corrupt or random bytes", async () => {
  const damaged = fc.tuple(
    fc.oneof(storeCommand, clusterCommand),
    fc.array(fc.tuple(fc.nat(200), fc.nat(255))),
    fc.nat(200),
  );
  await fc.assert(
    fc.property(damaged, ([command, changes, cut]) => {
      const bytes = encodeProposal({ member: 1n, incarnation: 2, number: 3 }, command).slice();
      for (const [at, byte] of changes) if (at < bytes.length) bytes[at] = byte;
      decodeProposal(bytes); // must not throw
      const rest = decodeProposal(bytes.subarray(0, bytes.length - 1 - (cut % bytes.length)));
      // A transaction's last field is optional: older members did not write it.
      assert.ok(rest === undefined || rest.type === "txn");
    }),
  );
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 300 }), (bytes) => decodeProposal(bytes) === undefined || bytes[0] === 1),
  );
});

/** Fills in the default values of omitted fields. */
function withDefaults(command: MemberCommand): unknown {
  switch (command.type) {
    case "put":
      return { ...command, request: putWithDefaults(command.request) };
    case "delete-range":
      return { ...command, request: { prevKv: false, ...command.request } };
    case "txn":
      return { ...command, request: txnWithDefaults(command.request) };
    default:
      return command;
  }
}

function txnWithDefaults({ compare, success, failure }: Extract<Command, { type: "txn" }>["request"]): unknown {
  return {
    compare,
    success: success.map(operationWithDefaults),
    failure: failure.map(operationWithDefaults),
  };
}

function operationWithDefaults(op: RequestOp): unknown {
  if (op.type === "put") return { ...op, request: putWithDefaults(op.request) };
  if (op.type === "range") return { ...op, request: rangeWithDefaults(op.request) };
  if (op.type === "delete-range") return { ...op, request: { prevKv: false, ...op.request } };
  return { ...op, request: txnWithDefaults(op.request) };
}

function putWithDefaults(request: Extract<Command, { type: "put" }>["request"]): unknown {
  return { lease: 0n, prevKv: false, ignoreValue: false, ignoreLease: false, ...request };
}

function rangeWithDefaults(request: RangeRequest): unknown {
  const numbers = {
    limit: 0,
    revision: 0,
    minModRevision: 0,
    maxModRevision: 0,
    minCreateRevision: 0,
    maxCreateRevision: 0,
  };
  return { ...numbers, sortOrder: "none", sortTarget: "key", keysOnly: false, countOnly: false, ...request };
}

function asStoreCommand(command: MemberCommand | undefined): Command {
  assert.ok(command !== undefined && !command.type.startsWith("member") && command.type !== "alarm");
  if (command.type === "bootstrap" || command.type === "member-add") throw new Error("not a command of the store");
  return command as Command;
}

/** Formats a value for comparison, ignoring property order and the difference between Buffer and Uint8Array. */
function described(value: unknown): string {
  if (typeof value === "bigint") return `${value}n`;
  if (value instanceof Uint8Array) return `<${Buffer.from(value).toString("latin1")}>`;
  if (Array.isArray(value)) return `[${value.map(described)}]`;
  if (typeof value !== "object" || value === null) return JSON.stringify(value) ?? "undefined";
  const fields = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return `{${fields.map(([name, field]) => `${name}: ${described(field)}`)}}`;
}
