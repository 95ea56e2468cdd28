// An oracle for the requests that etcd 3.4.23 accepts but newer releases reject: unauthenticated calls
// (CVE-2026-33413), unchecked parts of transactions (CVE-2026-33343, CVE-2026-44283), watches on more keys than the
// user may read (GHSA-xg4h-6gfc-h4m8), compactions, and permissions with an empty key range.
//
// etcd 3.4.23 can still serve as the reference, because it does authorize plain reads and writes. The oracle breaks a
// request down into such operations, and sends them to etcd in a transaction branch that is never taken. If etcd
// rejects them, Keelson must reject the original request with the same code and message. Otherwise, Keelson must
// execute it.
import type { Message } from "../../support/wire/messages.ts";
import type { Call, Operation } from "./operations.ts";
import { BY_ADMIN, type NormalizedResponse, type Side } from "./side.ts";

type Op = Message<"RequestOp">;
type Refused = { readonly failure: string };

const EVERY_KEY = { key: "\0", range_end: "\0" };
/** etcd's limit on the number of operations in a transaction. */
const OPERATIONS_MAX = 128;
const INVALID_TOKEN = "code 16: etcdserver: invalid auth token";
const DENIED = "code 7: etcdserver: permission denied";

export class AuthOracle {
  readonly #etcd: Side;

  constructor(etcd: Side) {
    this.#etcd = etcd;
  }

  /**
   * Returns the expected error for a request that etcd 3.4.23 fails to authorize. Returns undefined if the request is
   * allowed, or if 3.4.23 checks it correctly.
   */
  refusalOf(operation: Exclude<Operation, { kind: "raw" }>, token: string | undefined): Promise<Refused | undefined> {
    if (operation.kind === "call") return this.#refusalOfCall(operation, token);
    const request = operation.request.create_request ?? {};
    return request.range_end === "\0" ? this.refusalOfWatch(request, token) : Promise.resolve(undefined);
  }

  refusalOfWatch(
    { key, range_end }: Pick<Message<"WatchCreateRequest">, "key" | "range_end">,
    token: string | undefined,
  ): Promise<Refused | undefined> {
    const request_range = { key: key || "\0", ...(range_end !== undefined && { range_end }) };
    return this.#refusalOfAll([{ request_range }], token);
  }

  /** Returns the authentication error for a missing or invalid token, or undefined if the token is valid. */
  async refusalOfToken(token: string | undefined): Promise<Refused | undefined> {
    const said = await this.#say({ kind: "call", rpc: "Range", request: { key: "\0" } }, token);
    return said?.failure === DENIED ? undefined : said;
  }

  async #refusalOfCall(call: Call, token: string | undefined): Promise<Refused | undefined> {
    switch (call.rpc) {
      case "MemberList":
      case "Status":
      case "Alarm":
      case "LeaseGrant":
      case "LeaseRevoke":
        return this.refusalOfToken(token);
      case "LeaseKeepAlive":
        return this.#refusalOfAll((await this.#keysOf(call.request.ID)).map(written), token);
      case "LeaseTimeToLive": {
        const keys = call.request.keys === true ? await this.#keysOf(call.request.ID) : [];
        return this.#refusalOfAll(keys.map(read), token);
      }
      case "LeaseLeases":
        return this.#refusalOfAll((await this.#keysOfAllLeases()).map(read), token);
      case "Compact":
        return this.#refusalOfAll([{ request_delete_range: EVERY_KEY }], token);
      case "RoleGrantPermission": {
        const { perm } = call.request;
        const refused = await this.#say({ kind: "call", rpc: "UserList", request: {} }, token);
        if (refused !== undefined || (perm !== undefined && holdsKeys(perm))) return refused;
        const text = perm === undefined ? "permission not given" : "invalid auth management";
        return { failure: `code 3: etcdserver: ${text}` };
      }
      case "Txn":
        return isChecked(call.request) ? undefined : this.#refusalOfTxn(call, token);
      default:
        return undefined;
    }
  }

  async #refusalOfTxn(call: Extract<Call, { rpc: "Txn" }>, token: string | undefined): Promise<Refused | undefined> {
    // Validation errors take precedence. Probe for them with an invalid token, so that etcd executes nothing.
    const mistake = await this.#say(call, this.#etcd.tokenOf({ user: "", token: "forged" }));
    if (mistake !== undefined && mistake.failure !== INVALID_TOKEN) return mistake;
    return this.#refusalOfAll(await this.#partsOf(call.request), token);
  }

  async #refusalOfAll(failure: readonly Op[], token: string | undefined): Promise<Refused | undefined> {
    const refused = await this.refusalOfToken(token);
    if (refused !== undefined) return refused;
    for (let at = 0; at < failure.length; at += OPERATIONS_MAX) {
      const request = { failure: failure.slice(at, at + OPERATIONS_MAX) };
      const denied = await this.#say({ kind: "call", rpc: "Txn", request }, token);
      if (denied !== undefined) return denied;
    }
    return undefined;
  }

  /** The plain reads and writes in a transaction. */
  async #partsOf({ compare = [], success = [], failure = [] }: Message<"TxnRequest">): Promise<readonly Op[]> {
    const parts: Op[] = compare.map(rangeOf);
    for (const { request_range, request_put, request_delete_range, request_txn } of [...success, ...failure]) {
      if (request_range !== undefined) parts.push(rangeOf(request_range));
      if (request_txn !== undefined) parts.push(...(await this.#partsOf(request_txn)));
      if (request_put !== undefined) {
        const { key = "", lease, prev_kv } = request_put;
        parts.push(written(key), ...(await this.#keysOf(lease)).map(written), ...(prev_kv === true ? [read(key)] : []));
      }
      if (request_delete_range !== undefined) {
        const { prev_kv, ...keys } = request_delete_range;
        parts.push({ request_delete_range: keys }, ...(prev_kv === true ? [rangeOf(keys)] : []));
      }
    }
    return parts;
  }

  async #keysOf(lease: Message<"LeaseRevokeRequest">["ID"] = 0): Promise<readonly string[]> {
    if (lease === 0) return [];
    const request = { ID: lease, keys: true };
    const said = await this.#etcd.run({ kind: "call", rpc: "LeaseTimeToLive", request, by: BY_ADMIN });
    return (said as Message<"LeaseTimeToLiveResponse">).keys ?? [];
  }

  async #keysOfAllLeases(): Promise<readonly string[]> {
    const { kvs = [] } = await this.#etcd.mustCall("Range", EVERY_KEY, BY_ADMIN);
    return kvs.flatMap(({ key = "", lease }) => (lease === undefined ? [] : [key]));
  }

  async #say(call: Call, token: string | undefined): Promise<Refused | undefined> {
    const said: NormalizedResponse = await this.#etcd.run(call, { token });
    return typeof said["failure"] === "string" ? { failure: said["failure"] } : undefined;
  }
}

const NO_PASSWORD = "code 2: auth: authentication failed, password was given for no password user";

/** Converts a response from etcd 3.4.23 into the response that Keelson should return. */
export function expectedFor(call: Call, said: NormalizedResponse): NormalizedResponse {
  // As in etcd 3.6, RoleGet lists the root role's implicit permission.
  if (call.rpc === "RoleGet" && call.request.role === "root" && said["failure"] === undefined) {
    return { ...said, perm: [{ permType: 2, range_end: "\0" }] };
  }
  // Keelson does not reveal which users have no password.
  if (call.rpc === "Authenticate" && said["failure"] === NO_PASSWORD) {
    return { failure: "code 3: etcdserver: authentication failed, invalid user ID or password" };
  }
  return said;
}

const read = (key: string): Op => ({ request_range: { key } });
const written = (key: string): Op => ({ request_delete_range: { key } });

const rangeOf = ({ key = "", range_end }: Message<"RangeRequest">): Op => ({
  request_range: { key, ...(range_end !== undefined && { range_end }) },
});

/** Whether etcd 3.4.23 authorizes every part of a transaction. It lets anyone run an empty transaction. */
function isChecked({ compare = [], success = [], failure = [] }: Message<"TxnRequest">): boolean {
  const operations = [...success, ...failure];
  if (compare.length + operations.length === 0) return false;
  return operations.every(
    ({ request_txn, request_put: { lease, prev_kv } = {} }) =>
      request_txn === undefined && (lease ?? 0) === 0 && prev_kv !== true,
  );
}

/** Whether a permission's key range is non-empty. */
function holdsKeys({ key = "", range_end = "" }: Message<"Permission">): boolean {
  return key !== "" && (range_end === "" || range_end === "\0" || key < range_end);
}
