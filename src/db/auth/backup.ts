// Users and roles in etcd's snapshot format, so that backups carry them in both directions. The token key is never in a
// backup.
import { assert, decodeText, encodeText, MessageReader, MessageWriter, viewOf } from "../../base/index.ts";
import { type BucketRows, keyInterval, type Row, requireCountable, type Store } from "../mvcc/index.ts";
import { type AuthRole, type KeyPermission, PERMISSION_TYPES, type User } from "./auth-change.ts";
import { type AuthRecord, NO_USERS, writeRecord } from "./auth-codec.ts";
import { AUTH_META_KEY, type AuthState } from "./auth-state.ts";

const ENABLED = "authEnabled";
const REVISION = "authRevision";
/** An upper bound on the size of one protobuf field's tag and length. */
const FIELD_BYTES = 12;

/**
 * Buckets and rows are in the byte order of their names, as the file requires. JavaScript's string order differs: an
 * emoji sorts before "Ａ".
 */
export function authBucketsOf({ isEnabled, revision, users, roles }: AuthState): readonly BucketRows[] {
  if (revision === 1) return []; // the auth state was never changed
  const revisionBytes = new Uint8Array(8);
  new DataView(revisionBytes.buffer).setBigUint64(0, BigInt(revision));
  return [
    {
      name: "auth",
      rows: [
        [encodeText(ENABLED), new Uint8Array([isEnabled ? 1 : 0])],
        [encodeText(REVISION), revisionBytes],
      ],
    },
    { name: "authRoles", rows: sorted(roles.map((role) => [encodeText(role.name), encodeRole(role)])) },
    { name: "authUsers", rows: sorted(users.map((user) => [encodeText(user.name), encodeUser(user)])) },
  ];
}

function sorted(rows: readonly Row[]): readonly Row[] {
  const textOf = ([key]: Row) => keyInterval(key, undefined).from; // these strings sort in byte order
  return rows.toSorted((a, b) => (textOf(a) < textOf(b) ? -1 : 1));
}

/**
 * Gives a new store the users and roles of a backup, ours or etcd's. The auth revision becomes one higher than the
 * backup's, and is every user's `since`. So tokens up to the backup's revision, some of which were revoked, are invalid
 * even if the JWT key is the same. Throws BoltError if the revision is too high.
 */
export function restoreUsers(store: Store, rowsOf: (bucket: string) => Iterable<Row>): void {
  const settings = new Map([...rowsOf("auth")].map(([name, value]) => [decodeText(name), value]));
  const stored = settings.get(REVISION);
  const storedRevision = stored === undefined ? 1 : Number(viewOf(stored).getBigUint64(0));
  requireCountable("user database revision", storedRevision);
  const revision = storedRevision + 1;
  const users = [...rowsOf("authUsers")].map(([, bytes]) => ({ ...decodeUser(bytes), since: revision }));
  const roles = [...rowsOf("authRoles")].map(([, bytes]) => decodeRole(bytes));
  if (storedRevision === 1 && users.length + roles.length === 0) return; // the backup never had users or roles
  const record: AuthRecord = {
    ...NO_USERS,
    isEnabled: settings.get(ENABLED)?.[0] === 1,
    revision,
    users,
    roles,
  };
  store.putMeta(AUTH_META_KEY, writeRecord(record));
}

function encodeUser({ name, passwordHash, roles }: User): Uint8Array {
  const [names, password] = [roles.map(encodeText), encodeText(passwordHash ?? "")];
  return encodeMessage([encodeText(name), password, ...names], (writer) => {
    writer.bytes(1, encodeText(name));
    writer.bytes(2, password);
    for (const role of names) writer.explicitBytes(3, role);
    writer.explicitBytes(4, new Uint8Array(passwordHash === undefined ? [1 << 3, 1] : []));
  });
}

function decodeUser(bytes: Uint8Array): Omit<User, "since"> {
  const reader = new MessageReader(bytes);
  let [name, password, hasPassword] = ["", "", true];
  const roles: string[] = [];
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) name = decodeText(reader.bytes());
    else if (field === 2) password = decodeText(reader.bytes());
    else if (field === 3) roles.push(decodeText(reader.bytes()));
    else if (field === 4) hasPassword = !readNoPassword(reader.bytes());
    else reader.skip();
  }
  return { name, roles, passwordHash: hasPassword ? password : undefined };
}

/** Reads `no_password`, the only field of a user's options. */
function readNoPassword(options: Uint8Array): boolean {
  const reader = new MessageReader(options);
  return reader.next() === 1 && reader.number() === 1;
}

function encodeRole({ name, permissions }: AuthRole): Uint8Array {
  const encoded = permissions.map(encodePermission);
  return encodeMessage([encodeText(name), ...encoded], (writer) => {
    writer.bytes(1, encodeText(name));
    for (const permission of encoded) writer.explicitBytes(2, permission);
  });
}

function decodeRole(bytes: Uint8Array): AuthRole {
  const reader = new MessageReader(bytes);
  let name = "";
  const permissions: KeyPermission[] = [];
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) name = decodeText(reader.bytes());
    else if (field === 2) permissions.push(decodePermission(reader.bytes()));
    else reader.skip();
  }
  return { name, permissions };
}

function encodePermission({ type, key, rangeEnd }: KeyPermission): Uint8Array {
  return encodeMessage([key, rangeEnd], (writer) => {
    writer.number(1, PERMISSION_TYPES.indexOf(type));
    writer.bytes(2, key);
    writer.bytes(3, rangeEnd);
  });
}

function decodePermission(bytes: Uint8Array): KeyPermission {
  const reader = new MessageReader(bytes);
  let [number, key, rangeEnd] = [0, new Uint8Array(0), new Uint8Array(0)];
  for (let field = reader.next(); field !== 0; field = reader.next()) {
    if (field === 1) number = reader.number();
    else if (field === 2) key = new Uint8Array(reader.bytes());
    else if (field === 3) rangeEnd = new Uint8Array(reader.bytes());
    else reader.skip();
  }
  const type = PERMISSION_TYPES[number];
  assert(type !== undefined, "a permission is to read, to write, or both");
  return { type, key, rangeEnd };
}

/** Encodes a message in a buffer that is sized for these parts and their tags. */
function encodeMessage(parts: readonly Uint8Array[], write: (writer: MessageWriter) => void): Uint8Array {
  const length = parts.reduce((sum, part) => sum + part.length + FIELD_BYTES, FIELD_BYTES);
  const writer = new MessageWriter(new Uint8Array(length));
  write(writer);
  return writer.written();
}
