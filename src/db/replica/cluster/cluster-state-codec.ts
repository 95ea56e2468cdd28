// The encoding of the cluster state in the store. Each reader accepts undefined, for a value that was never stored.
import { type Alarm, ByteReader, ByteWriter, type MemberId } from "../../../base/index.ts";
import type { Membership } from "../../../raft/index.ts";
import { readTexts, writeTexts } from "../commands/command-codec.ts";
import { type History, type Recovery, readHistory, readRecovery, writeHistory, writeRecovery } from "./history.ts";

const ALARM_CODES = { nospace: 0, corrupt: 1 } as const;
/** An origin is encoded as its position in this list. */
const ALARM_ORIGINS = [undefined, "member", "operator"] as const;

/** Who raised an alarm: a member automatically, or an operator through the API. */
export type AlarmOrigin = NonNullable<(typeof ALARM_ORIGINS)[number]>;

export interface RaisedAlarm extends Alarm {
  readonly origin: AlarmOrigin | undefined;
}

/** How the store's history began, or is about to begin. At most one field is set. */
export interface Start {
  readonly history?: History | undefined;
  readonly recovery?: Recovery | undefined;
}

export function writeStart({ history, recovery }: Start): Uint8Array {
  const writer = new ByteWriter(128);
  writer.optional(history, (value) => writeHistory(writer, value));
  writer.optional(recovery, (value) => writeRecovery(writer, value));
  return writer.finish();
}

export function readStart(bytes: Uint8Array | undefined): Start {
  if (bytes === undefined) return {};
  const reader = new ByteReader(bytes);
  return { history: reader.optional(() => readHistory(reader)), recovery: reader.optional(() => readRecovery(reader)) };
}

export function writeMembership({ voters, votersOutgoing, learners, learnersNext }: Membership): Uint8Array {
  const writer = new ByteWriter(128);
  for (const nodes of [voters, votersOutgoing, learners, learnersNext]) writeTexts(writer, nodes);
  return writer.finish();
}

export function readMembership(bytes: Uint8Array | undefined): Membership | undefined {
  if (bytes === undefined) return undefined;
  const reader = new ByteReader(bytes);
  const next = () => readTexts(reader);
  return { voters: next(), votersOutgoing: next(), learners: next(), learnersNext: next() };
}

/** Decodes the cluster version. Version 1 is never stored, so a missing value means 1. */
export function readVersion(bytes: Uint8Array | undefined): number {
  return bytes === undefined ? 1 : new ByteReader(bytes).varint();
}

export function writeVersion(version: number): Uint8Array {
  const writer = new ByteWriter(1);
  writer.varint(version);
  return writer.finish();
}

export function writeIds(ids: readonly MemberId[]): Uint8Array {
  const writer = new ByteWriter(1 + 8 * ids.length);
  writer.count(ids.length);
  for (const id of ids) writer.int64(id);
  return writer.finish();
}

export function readIds(bytes: Uint8Array | undefined): readonly MemberId[] {
  if (bytes === undefined) return [];
  const reader = new ByteReader(bytes);
  return reader.list(() => reader.uint64AsBigInt());
}

/** The origins follow the list, and only if one is known, so that earlier cluster versions keep their encoding. */
export function writeAlarms(alarms: readonly RaisedAlarm[]): Uint8Array {
  const writer = new ByteWriter(16);
  writer.count(alarms.length);
  for (const { memberId, type } of alarms) {
    writer.int64(memberId);
    writer.uint8(ALARM_CODES[type]);
  }
  if (alarms.some(({ origin }) => origin !== undefined))
    for (const { origin } of alarms) writer.uint8(ALARM_ORIGINS.indexOf(origin));
  return writer.finish();
}

export function readAlarms(bytes: Uint8Array | undefined): readonly RaisedAlarm[] {
  if (bytes === undefined) return [];
  const reader = new ByteReader(bytes);
  const alarms: readonly Alarm[] = reader.list(() => ({
    memberId: reader.uint64AsBigInt(),
    type: reader.uint8() === ALARM_CODES.nospace ? "nospace" : "corrupt",
  }));
  return alarms.map((alarm) => ({ ...alarm, origin: reader.isFullyRead ? undefined : ALARM_ORIGINS[reader.uint8()] }));
}
