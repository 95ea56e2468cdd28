// The binary encoding of users and roles in the store, and of their changes in the log.
import { assert, ByteReader, ByteWriter, concatBytes, unreachable } from "../../base/index.ts";
import {
  type AuthChange,
  type AuthRole,
  type KeyPermission,
  PERMISSION_TYPES,
  type Principal,
  type User,
} from "./auth-change.ts";

/** The whole auth state of a cluster. */
export interface AuthRecord {
  readonly isEnabled: boolean;
  /** The auth revision, which starts at 1 and increases with each change. */
  readonly revision: number;
  /** The key that signs tokens, or an empty array if there is none. */
  readonly tokenKey: Uint8Array;
  readonly users: readonly User[];
  readonly roles: readonly AuthRole[];
}

const FORMAT_VERSION = 1;
const NO_BYTES = new Uint8Array(0);

export const NO_USERS: AuthRecord = { isEnabled: false, revision: 1, tokenKey: NO_BYTES, users: [], roles: [] };

/** The encodings of users and roles, which are immutable. Most are the same in one record as in the next. */
const encodings = new WeakMap<User | AuthRole, Uint8Array>();

export function writeRecord({ isEnabled, revision, tokenKey, users, roles }: AuthRecord): Uint8Array {
  const settings = encode((writer) => {
    writer.uint8(FORMAT_VERSION);
    writer.boolean(isEnabled);
    writer.varint(revision);
    writer.bytes(tokenKey);
  });
  return concatBytes([settings, encodeList(users, writeUser), encodeList(roles, writeRole)]);
}

function encodeList<Item extends User | AuthRole>(
  items: readonly Item[],
  write: (writer: ByteWriter, item: Item) => void,
): Uint8Array {
  const parts = [encode((writer) => writer.count(items.length))];
  for (const item of items) {
    let bytes = encodings.get(item);
    if (bytes === undefined) {
      bytes = encode((writer) => write(writer, item));
      encodings.set(item, bytes);
    }
    parts.push(bytes);
  }
  return concatBytes(parts);
}

function encode(write: (writer: ByteWriter) => void): Uint8Array {
  const writer = new ByteWriter(64);
  write(writer);
  return writer.finish();
}

function writeUser(writer: ByteWriter, { name, roles, passwordHash, since }: User): void {
  writer.text(name);
  writeOptionalText(writer, passwordHash);
  writer.varint(since);
  writer.count(roles.length);
  for (const role of roles) writer.text(role);
}

function writeRole(writer: ByteWriter, { name, permissions }: AuthRole): void {
  writer.text(name);
  writer.count(permissions.length);
  for (const permission of permissions) writePermission(writer, permission);
}

/** Decodes an auth record. Returns undefined if the bytes are malformed or have an unknown format version. */
export function readRecord(bytes: Uint8Array): AuthRecord | undefined {
  const reader = new ByteReader(bytes);
  if (reader.uint8() !== FORMAT_VERSION) return undefined;
  const record = {
    isEnabled: reader.boolean(),
    revision: reader.varint(),
    tokenKey: reader.bytes(),
    users: reader.list(() => ({
      name: reader.text(),
      passwordHash: readOptionalText(reader),
      since: reader.varint(),
      roles: reader.list(() => reader.text()),
    })),
    roles: reader.list(() => ({ name: reader.text(), permissions: reader.list(() => readPermission(reader)) })),
  };
  return reader.isFullyRead ? record : undefined;
}

const CHANGES = [
  "enable",
  "disable",
  "token-key",
  "user-add",
  "user-password",
  "user-delete",
  "user-grant",
  "user-revoke",
  "role-add",
  "role-delete",
  "role-grant",
  "role-revoke",
  "rotate-token-key",
] as const satisfies readonly AuthChange["type"][];

export function writeChange(writer: ByteWriter, change: AuthChange): void {
  writer.uint8(CHANGES.indexOf(change.type));
  switch (change.type) {
    case "disable":
      return;
    case "enable":
    case "token-key":
    case "rotate-token-key":
      return writer.bytes(change.tokenKey);
    case "user-add":
    case "user-password":
      writer.text(change.user);
      return writeOptionalText(writer, change.passwordHash);
    case "user-delete":
      return writer.text(change.user);
    case "user-grant":
    case "user-revoke":
      writer.text(change.user);
      return writer.text(change.role);
    case "role-add":
    case "role-delete":
      return writer.text(change.role);
    case "role-grant":
    case "role-revoke":
      writer.text(change.role);
      return writePermission(writer, change.permission);
    default:
      return unreachable(change);
  }
}

export function readChange(reader: ByteReader): AuthChange {
  const type = reader.oneOf(CHANGES);
  switch (type) {
    case "disable":
      return { type };
    case "enable":
    case "token-key":
    case "rotate-token-key":
      return { type, tokenKey: reader.bytes() };
    case "user-add":
    case "user-password":
      return { type, user: reader.text(), passwordHash: readOptionalText(reader) };
    case "user-delete":
      return { type, user: reader.text() };
    case "user-grant":
    case "user-revoke":
      return { type, user: reader.text(), role: reader.text() };
    case "role-add":
    case "role-delete":
      return { type, role: reader.text() };
    case "role-grant":
    case "role-revoke":
      return { type, role: reader.text(), permission: readPermission(reader) };
    default:
      return unreachable(type);
  }
}

/** A revision of 0 stands for the cluster. */
export function writePrincipal(writer: ByteWriter, principal: Principal): void {
  assert(principal === "cluster" || principal.since > 0, "revision 0 is reserved for the cluster principal");
  writer.varint(principal === "cluster" ? 0 : principal.since);
  if (principal !== "cluster") writer.text(principal.name);
}

export function readPrincipal(reader: ByteReader): Principal {
  const since = reader.varint();
  return since === 0 ? "cluster" : { since, name: reader.text() };
}

function writePermission(writer: ByteWriter, { type, key, rangeEnd }: KeyPermission): void {
  writer.uint8(PERMISSION_TYPES.indexOf(type));
  writer.bytes(key);
  writer.bytes(rangeEnd);
}

function readPermission(reader: ByteReader): KeyPermission {
  return { type: reader.oneOf(PERMISSION_TYPES), key: reader.bytes(), rangeEnd: reader.bytes() };
}

function writeOptionalText(writer: ByteWriter, text: string | undefined): void {
  writer.boolean(text !== undefined);
  if (text !== undefined) writer.text(text);
}

function readOptionalText(reader: ByteReader): string | undefined {
  return reader.boolean() ? reader.text() : undefined;
}
