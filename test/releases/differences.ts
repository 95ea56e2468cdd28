// The allowed differences between a compatibility program's output under a release and under the current code.
import type { Change } from "./transcript.ts";

/** `was` is the step's result under one or more releases, and `is` is its result under the current code. */
export interface Difference extends Change {
  /** The release that the program was written for, and its file name. */
  readonly program: string;
  /**
   * "correction": `was` is a wrong result. "contradiction": two releases print different results that programs may rely
   * on, so today's code can follow only one of them.
   */
  readonly kind: "correction" | "contradiction";
  readonly reason: string;
}

const REFUSED = "throws RpcError invalid-argument etcdserver:";
const TXN_RAN = "SUCCESS\n\nOK\nstatus 0";

export const DIFFERENCES: readonly Difference[] = [
  {
    program: "59485f49/client.mjs",
    step: "the value after the lease of the previous value is revoked",
    was: "undefined",
    is: "'second'",
    kind: "contradiction",
    reason:
      "In 0.2.0 each put with a TTL has its own lease. In 0.3.0 the key keeps its lease, so revoking it deletes the new value. Today a put with prevKv follows 0.2.0.",
  },
  {
    program: "59485f49/client.mjs",
    step: "the value after a lease that was read before a put with a TTL is revoked",
    was: "'second'",
    is: "undefined",
    kind: "contradiction",
    reason: "The same without prevKv. Here today follows 0.3.0, which promises that such puts leave no lease behind.",
  },
  {
    program: "59485f49/client.mjs",
    step: "keys on the lease of a lock end with the lock",
    was: "false",
    is: "true",
    kind: "contradiction",
    reason:
      "0.2.0 revokes a lock's lease at its release. A busy client of 0.3.0 keeps the lease, with its other keys, for the next lock.",
  },
  {
    program: "d036a0c/client.mjs",
    step: "too many operations",
    was: `${REFUSED} too many operations in txn request; its longest list of conditions or operations has 200; split it, or raise the members' --max-txn-ops (default: 128)`,
    is: `${REFUSED} too many operations in txn request`,
    kind: "contradiction",
    reason: "Up to 0.2.0 the message is etcd's text. 0.3.0 appends advice, so a comparison for equality fails.",
  },
  {
    program: "d036a0c/client.mjs",
    step: "a value that is too large",
    was: `${REFUSED} request is too large; it has 1600011 bytes; write less at once, or raise the members' --max-request-bytes (default: 1572864)`,
    is: `${REFUSED} request is too large`,
    kind: "contradiction",
    reason: "Up to 0.2.0 the message is etcd's text. 0.3.0 appends advice, so a comparison for equality fails.",
  },
  {
    program: "59485f49/embedded.mjs",
    step: "a copy of the directory after that crash",
    was: "'yes'",
    is: "throws SystemError ERR_FS_CP_SOCKET",
    kind: "contradiction",
    reason:
      "0.2.0 keeps its socket in a temporary directory. 0.3.0 keeps it in dir/run, where a crash leaves it, and fs.cp rejects a socket.",
  },
  {
    program: "59485f49/testing.mjs",
    step: "two apps send a mail through a module that the test has imported too",
    was: "'fails: the mail was sent twice'",
    is: "'passes'",
    kind: "contradiction",
    reason:
      "In 0.2.0 apps share the test's modules. In 0.3.0 each app imports its own copy, so this test misses its bug.",
  },
  {
    program: "59485f49/testing.mjs",
    step: "a fake refuses a call with assert, and the app handles that",
    was: "'passes'",
    is: "'fails: stale token'",
    kind: "contradiction",
    reason:
      "In 0.2.0 a fake's failed assertion only rejects the call. In 0.3.0 it fails the seed, even if the app catches it.",
  },
  {
    program: "d036a0c/command-line.sh",
    step: "txn <comment-after-end.txt",
    was: "status 2",
    is: TXN_RAN,
    kind: "correction",
    reason:
      "0.3.0 rejected a comment after the end of a transaction, although its manual forbids only a request there.",
  },
  {
    program: "d036a0c/command-line.sh",
    step: "txn <request-after-end.txt",
    was: TXN_RAN,
    is: "status 2",
    kind: "correction",
    reason: "Up to 0.2.0 the command dropped a request after the end of a transaction, and reported success.",
  },
  {
    program: "915ba75/client.mjs",
    step: "tryLock of a name under which another lock is held",
    was: "'refused'",
    is: "'acquired'",
    kind: "correction",
    reason: 'Up to 0.2.0 the holder of the lock "tree/b" was mistaken for a holder of the lock "tree".',
  },
  {
    program: "59485f49/client.mjs",
    step: "a rerun job that returns after its caller's signal",
    was: "[ 'AbortError', { ran: true, value: 'again' } ]",
    is: "[ 'AbortError', { ran: false } ]",
    kind: "correction",
    reason:
      "0.2.0 repeated a job that had finished during a graceful stop, although a job that returns counts as finished.",
  },
  {
    program: "59485f49/command-line.sh",
    step: "keelson user list",
    was: "7\nroot\nstatus 0",
    is: "007\nroot\nstatus 0",
    kind: "correction",
    reason: "In 0.2.0, auth apply read the name 007 as a number, and created the user 7.",
  },
  {
    program: "756280a2/client-counters.mjs",
    step: "an update sees an earlier increment that wasn't awaited",
    was: "false",
    is: "true",
    kind: "correction",
    reason: "In 0.4.0 an update overtook the same client's increments, and computed its result from an outdated count.",
  },
  {
    program: "756280a2/client-counters.mjs",
    step: "most calls of an interrupted burst have a known outcome",
    was: "false",
    is: "true",
    kind: "correction",
    reason: "0.4.0 sent all increments at once, so a timeout or a lost connection made all of them indeterminate.",
  },
  {
    program: "756280a2/client-counters.mjs",
    step: "updates finish while another client increments",
    was: "false",
    is: "true",
    kind: "correction",
    reason: "In 0.4.0 an update of a busy counter conflicted forever.",
  },
  {
    program: "fd19d06f/client.mjs",
    step: "a JSON replacer formats a lease ID",
    was: "'ff'",
    is: "'255'",
    kind: "contradiction",
    reason:
      "In 0.4.0 a replacer receives IDs as bigints. 0.5.0 adds toJSON, which runs first and cannot detect a replacer. Without it, programs for 0.5.0 would throw.",
  },
  {
    program: "fd19d06f/command-line.sh",
    step: "keelson lock graceful --ttl 3600 -- sh graceful-job.sh 2>/dev/null",
    was: "status 0",
    is: "the child finished\nstatus 0",
    kind: "contradiction",
    reason:
      "0.4.0 signals only the job, which can let its children finish. 0.5.0 signals all descendants at once. Today that happens only after --grace-period.",
  },
];
