// Generates random commands and queries. The tables are exhaustive, so a new type without a generator fails to compile.
import type { Prng } from "../../../base/index.ts";
import type { AlarmType, MemberCommand } from "../../../db/replica/index.ts";
import { attributesOf } from "../database/commands.ts";
import type { MemberCall, OwnCommandType, Plain, Query } from "./call.ts";
import { AUTH_CHANGES } from "./draw-auth.ts";
import {
  drawBulkPut,
  drawDelete,
  drawIncrement,
  drawLease,
  drawLeaseId,
  drawOverlapping,
  drawPut,
  drawRange,
  drawRevision,
  drawTxn,
  drawWatch,
  type GeneratorContext,
  namesOf,
} from "./draw-requests.ts";

export interface CallGeneratorContext extends GeneratorContext {
  /** The machines that have never been members. */
  readonly spares: readonly string[];
}

/** A call type's weight and generator. Types with weight 0 are scheduled separately, at their own rate. */
type Draw<Type> = readonly [
  weight: number,
  draw: (drawing: CallGeneratorContext) => Plain<MemberCall & { type: Type }>,
];

/** No machine has this id. */
const STRANGER = "ff";
export const ALARM_TYPES: Record<AlarmType, null> = { nospace: null, corrupt: null };

const TRANSACTIONS = [
  [4, drawBulkPut],
  [3, drawOverlapping],
  [13, (drawing: GeneratorContext) => drawTxn(drawing, { depth: 2, isReadOnly: false })],
] as const;

export const COMMANDS: {
  readonly [Type in MemberCommand["type"]]: Type extends OwnCommandType ? "proposed by replicas" : Draw<Type>;
} = {
  put: [12, (drawing) => ({ type: "put", request: drawPut(drawing) })],
  increment: [8, (drawing) => ({ type: "increment", request: drawIncrement(drawing) })],
  "delete-range": [4, (drawing) => ({ type: "delete-range", request: drawDelete(drawing) })],
  txn: [20, (drawing) => ({ type: "txn", request: weighted(drawing.prng, TRANSACTIONS)[1](drawing) })],
  compact: [1, (drawing) => ({ type: "compact", revision: drawRevision(drawing) })],
  "lease-grant": [
    4,
    (drawing) => ({
      type: "lease-grant",
      id: drawLeaseId(drawing),
      ttlSeconds: drawing.prng.integer({ from: 0, to: 4 }),
    }),
  ],
  "lease-revoke": [
    3,
    (drawing) => ({
      type: "lease-revoke",
      id: drawLease(drawing),
      ...(drawing.prng.chance(0.3) && { barMs: drawing.prng.integer({ from: 0, to: 2000 }) }),
    }),
  ],
  "member-add": [0.5, drawAddition],
  "member-remove": [
    0.5,
    (drawing) => ({ type: "member-remove", id: drawing.replica.members().length > 3 ? drawMember(drawing) : STRANGER }),
  ],
  "member-promote": [0.5, (drawing) => ({ type: "member-promote", id: drawMember(drawing) })],
  "member-update": [1, drawUpdate],
  alarm: [
    0,
    (drawing) => {
      const alarm = { memberId: drawMember(drawing), type: drawing.prng.pick(namesOf(ALARM_TYPES)) };
      return { type: "alarm", action: drawing.prng.chance(0.85) ? "activate" : "deactivate", alarm };
    },
  ],
  auth: [0, (drawing) => ({ type: "auth", change: weighted(drawing.prng, Object.values(AUTH_CHANGES))[1](drawing) })],
  "lease-checkpoint": "proposed by replicas",
  "lease-expire": "proposed by replicas",
  "member-publish": "proposed by replicas",
  bootstrap: "proposed by replicas",
  "cluster-version": "proposed by replicas",
};

export const QUERIES: { readonly [Type in Query["type"]]: Draw<Type> } = {
  range: [18, (drawing) => ({ type: "range", request: drawRange(drawing), ...drawConsistency(drawing) })],
  "range-stream": [
    4,
    (drawing) => {
      const pace = { everyMs: drawing.prng.pick([20, 300]), isReleased: drawing.prng.chance(0.3) };
      return { type: "range-stream", request: drawRange(drawing), ...pace, ...drawConsistency(drawing) };
    },
  ],
  "read-txn": [
    9,
    (drawing) => ({
      type: "read-txn",
      request: drawTxn(drawing, { depth: 1, isReadOnly: true }),
      ...drawConsistency(drawing),
    }),
  ],
  "hash-kv": [1, (drawing) => ({ type: "hash-kv", revision: drawRevision(drawing), isSerializable: true })],
  "lease-list": [2, (drawing) => ({ type: "lease-list", ...drawConsistency(drawing) })],
  "lease-keep-alive": [2, (drawing) => ({ type: "lease-keep-alive", id: drawLease(drawing) })],
  "lease-time-to-live": [
    4,
    (drawing) => {
      const granted = drawing.replica.watchable.store.leases().map(({ id }) => id.toString(16));
      return { type: "lease-time-to-live", id: drawing.prng.pick([drawLease(drawing), ...granted.sort()]) };
    },
  ],
  watch: [
    8,
    (drawing) => ({
      type: "watch",
      request: drawWatch(drawing),
      forMs: drawing.prng.pick([300, 3000]),
      isSerializable: true,
    }),
  ],
  backup: [0.3, () => ({ type: "backup", isSerializable: true })],
};

export function drawCall(drawing: CallGeneratorContext): Plain<MemberCall> {
  const commands = Object.values(COMMANDS).filter((draw) => typeof draw !== "string");
  return weighted(drawing.prng, [...commands, ...Object.values(QUERIES)])[1](drawing);
}

function weighted<Choice extends readonly [number, unknown]>(prng: Prng, choices: readonly Choice[]): Choice {
  let left = prng.float() * choices.reduce((sum, choice) => sum + choice[0], 0);
  for (const choice of choices) {
    left -= choice[0];
    if (left < 0) return choice;
  }
  return prng.pick(choices);
}

function drawConsistency({ prng }: GeneratorContext): { readonly isSerializable?: true } {
  return prng.chance(0.6) ? { isSerializable: true } : {};
}

function drawMember({ prng, replica }: GeneratorContext): string {
  return prng.pick([STRANGER, ...replica.members().map(({ id }) => id.toString(16))]);
}

/** Adds a spare machine, or tries to re-add an initial member that is still present or recorded as removed. */
function drawAddition({ prng, replica, spares }: CallGeneratorContext): Plain<MemberCall & { type: "member-add" }> {
  const isRemembered = replica.wasRemoved(0xa1n) || (replica.clusterVersion >= 2 && replica.voters().includes(0xa1n));
  const id = isRemembered && prng.chance(0.5) ? "a1" : (spares[0] ?? STRANGER);
  return { type: "member-add", id, peerUrls: [`http://added-${id}`], isLearner: prng.chance(0.5) };
}

function drawUpdate(drawing: GeneratorContext): Plain<MemberCall & { type: "member-update" }> {
  const id = drawMember(drawing);
  const moved = `http://moved-${id}:${drawing.prng.integer({ from: 1, to: 9 })}`;
  return {
    type: "member-update",
    id,
    peerUrls: drawing.prng.chance(0.5) ? [moved] : [moved, ...attributesOf(id).peerUrls],
  };
}
