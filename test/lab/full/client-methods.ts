// Maps every public client method and option to its check: either a workload of the simulated system `full` and the
// rule that verifies it, or an ordinary test. A missing row is a compile error.
//
// client-methods.sim.test.ts runs seeds until each workload has made the calls that are listed for it.
import type {
  AuthCalls,
  Client,
  ClientOptions,
  ClusterCalls,
  MaintenanceCalls,
  TxnParts,
} from "../../../src/client/index.ts";
import type { FullRule } from "../../../src/lab/rules/index.ts";
import type { TestName } from "../../mutations/declared-tests.ts";

export interface Simulated {
  /** A file of src/lab/full, without its folder and its extension. */
  readonly caller: string;
  readonly rule: FullRule;
}

export type Check = Simulated | TestName;

/** The arguments of up to three overloads. */
type ArgumentOf<Method> = Method extends {
  (...args: infer First): unknown;
  (...args: infer Second): unknown;
  (...args: infer Third): unknown;
}
  ? First[number] | Second[number] | Third[number]
  : never;

/** The option names of an argument. Options objects are recognized by `signal`, or by the fields of a `txn`. */
type OptionOf<Argument> = Argument extends unknown
  ? Extract<keyof Argument, "signal" | keyof TxnParts> extends never
    ? never
    : keyof Argument
  : never;

/** `call` is the row of the method itself. */
type Rows<Owner> = {
  readonly [Name in keyof Owner & string as Owner[Name] extends (...args: never) => unknown ? Name : never]: Readonly<
    Record<"call" | OptionOf<ArgumentOf<Owner[Name]>>, Check>
  >;
};

const by = (caller: string, rule: FullRule): Simulated => ({ caller, rule });
const inTest = (file: string, name: string): TestName => ({ file: `test/client/${file}`, name });

const KEYS = by("key-values", "calls are linearizable");
const CANCELLED_WRITE = by("key-values", "a refused write is not applied");
const READ = by("answers", "a read shows its revision");
const EXPIRING = by("expiring-keys", "a write with a TTL does what it reports");
const DEADLINE = by("expiring-keys", "a key lasts until its deadline");
const BATCH = by("batches", "a read shows its revision");
const WATCH = by("watches", "every event arrives once and in order");
const TOUR = by("recipe-scenarios", "a caller finds the state that it made");
const ADMIN = by("admin", "a caller finds the state that it made");
const REGISTER = by("registers", "leases, users and members are linearizable");
const FENCES = by("leases", "fences only grow");
const JOB = by("jobs", "a job runs once unless it is interrupted");
const REPLACEMENT = by("replacements", "a change of members ends");

const COMMON = "calls/common-options.test.ts";
const signal = inTest(
  "virtual-time/calls.test.ts",
  "when the server does not respond > a signal aborts every call immediately, and only writes are indeterminate",
);
const RANGE = inTest(COMMON, "every method that takes a range selects the same keys");
const PAST = inTest(COMMON, "getKey supports reads at an earlier revision and serializable reads");

const SELECTING = {
  call: READ,
  prefix: READ,
  rangeEnd: READ,
  limit: READ,
  sortBy: READ,
  order: READ,
  keysOnly: READ,
  countOnly: READ,
  minModRevision: READ,
  maxModRevision: READ,
  minCreateRevision: READ,
  maxCreateRevision: READ,
  fromKey: RANGE,
  signal,
};

const CLIENT: Rows<Client> = {
  close: { call: TOUR },
  put: {
    call: KEYS,
    prevKv: KEYS,
    ttlSeconds: DEADLINE,
    lease: by("leases", "a lease lasts until it is reported lost"),
    ignoreValue: ADMIN,
    ignoreLease: ADMIN,
    signal: CANCELLED_WRITE,
  },
  get: { ...SELECTING, revision: READ, serializable: READ },
  getKey: { ...SELECTING, revision: PAST, serializable: PAST },
  list: { call: by("listings", "a read shows its revision"), signal },
  delete: { call: BATCH, prefix: BATCH, prevKv: BATCH, rangeEnd: RANGE, fromKey: RANGE, signal },
  update: { call: by("overlaps", "no update is lost"), ttlSeconds: DEADLINE, signal: CANCELLED_WRITE },
  increment: {
    call: by("overlaps", "no update is lost"),
    by: EXPIRING,
    ttlSeconds: DEADLINE,
    withExpiry: EXPIRING,
    signal,
  },
  transaction: {
    call: by("overlaps", "overlapping reads see one revision"),
    when: inTest("virtual-time/lost-locks.test.ts", "a transaction with `when` commits only while its condition holds"),
    signal: CANCELLED_WRITE,
  },
  txn: { call: KEYS, when: by("key-values", "a caller finds the state that it made"), do: KEYS, otherwise: KEYS },
  compact: {
    call: by("operator", "a caller finds the state that it made"),
    physical: inTest(COMMON, "only a physical compaction waits for the member's disk"),
    signal,
  },
  history: { call: WATCH, prefix: WATCH, rangeEnd: RANGE, fromKey: RANGE, signal },
  watch: {
    call: WATCH,
    prefix: WATCH,
    rangeEnd: RANGE,
    fromKey: RANGE,
    startRevision: WATCH,
    prevKv: by("watches", "a read shows its revision"),
    without: WATCH,
    progressNotify: WATCH,
    requireLeader: inTest(
      "virtual-time/watches.test.ts",
      "a watcher fails over from a member without a leader, unless requireLeader is false",
    ),
    signal: by("watches", "every call ends"),
  },
  lease: { call: by("leases", "a lease lasts until it is reported lost"), id: TOUR, signal },
  grantLease: { call: ADMIN, id: REGISTER, signal },
  revokeLease: { call: REGISTER, signal },
  leaseTime: { call: ADMIN, keys: ADMIN, signal },
  leases: { call: REGISTER, signal },
  lock: { call: by("leases", "only the holder writes under a lock"), ttlSeconds: TOUR, signal: TOUR },
  tryLock: { call: FENCES, ttlSeconds: TOUR, signal },
  lockHolder: { call: TOUR, signal },
  campaign: { call: FENCES, ttlSeconds: TOUR, signal: TOUR },
  leader: { call: by("leases", "a read shows its revision"), signal },
  observe: { call: FENCES, signal },
  once: { call: JOB, ifInterrupted: TOUR, keepSeconds: TOUR, ttlSeconds: TOUR, signal: JOB },
  elect: { call: FENCES, ttlSeconds: TOUR, signal: TOUR },
  live: {
    call: by("live-maps", "a read shows its revision"),
    parse: by("overlaps", "overlapping reads see one revision"),
    signal,
  },
};

const AUTH: Rows<AuthCalls> = {
  enable: { call: by("users", "no answer without permission"), signal },
  disable: { call: by("phases", "a caller finds the state that it made"), signal },
  status: { call: ADMIN, signal },
  rotateTokenKey: { call: inTest(COMMON, "rotateTokenKey replaces the key that signs tokens"), signal },
  addUser: { call: REGISTER, password: ADMIN, signal },
  removeUser: { call: REGISTER, signal },
  changePassword: { call: REGISTER, signal },
  users: { call: REGISTER, signal },
  user: { call: ADMIN, signal },
  grantRole: { call: REGISTER, signal },
  revokeRole: { call: REGISTER, signal },
  addRole: { call: REGISTER, signal },
  removeRole: { call: REGISTER, signal },
  roles: { call: REGISTER, signal },
  role: { call: ADMIN, signal },
  grant: { call: REGISTER, prefix: REGISTER, rangeEnd: REGISTER, fromKey: RANGE, signal },
  revoke: { call: REGISTER, prefix: REGISTER, rangeEnd: RANGE, fromKey: RANGE, signal },
};

const CLUSTER: Rows<ClusterCalls> = {
  members: { call: ADMIN, signal },
  add: { call: REPLACEMENT, isLearner: REGISTER, signal },
  remove: { call: REPLACEMENT, signal },
  update: { call: ADMIN, signal },
  promote: { call: REPLACEMENT, signal },
};

const MAINTENANCE: Rows<MaintenanceCalls> = {
  status: { call: ADMIN, signal },
  hashKv: { call: ADMIN, signal },
  defragment: { call: by("admin", "every error has a cause"), signal },
  moveLeader: { call: by("operator", "every error has a cause"), signal },
  snapshot: { call: ADMIN, signal },
};

/** The tables, keyed by the client property that has the methods. */
export const METHODS = { client: CLIENT, auth: AUTH, cluster: CLUSTER, maintenance: MAINTENANCE };

/** The options of `new Client`, except for two internal options that the simulator uses to hook in. */
export const CLIENT_OPTIONS: Readonly<Record<Exclude<keyof ClientOptions, "dialer" | "holderName">, Check>> = {
  endpoints: by("stage", "service returns after the last fault"),
  credentials: by("stage", "no permitted call is denied"),
  requestTimeoutMs: by("stage", "a call fails by its deadline"),
  dialKeepAliveTimeMs: by("stage", "clients leave a hung member"),
  dialKeepAliveTimeoutMs: by("stage", "clients leave a hung member"),
  dialTimeoutMs: inTest("suite/errors.ts", "a write that reaches no member fails definitively"),
  tls: inTest(
    "connection/tls.e2e.test.ts",
    "the client presents its certificate, and the tls option enables TLS for endpoints without a scheme",
  ),
};

/** Each check by its subject, such as "client.put", "client.put lease" or "new Client tls". */
export const CHECKS: ReadonlyMap<string, Check> = new Map([
  ...Object.entries(METHODS).flatMap(([owner, methods]) =>
    Object.entries<Readonly<Record<string, Check>>>(methods).flatMap(([method, rows]) =>
      Object.entries(rows).map(
        ([row, check]) => [`${owner}.${method}${row === "call" ? "" : ` ${row}`}`, check] as const,
      ),
    ),
  ),
  ...Object.entries(CLIENT_OPTIONS).map(([option, check]) => [`new Client ${option}`, check] as const),
]);
