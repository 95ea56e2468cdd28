// The tests that catch the planted bugs that random seeds find rarely, or only at a high cost.
//
// The sim tier plants each of these bugs and requires its test to fail. It hunts all other bugs with random seeds. A
// test in this list stages its situation, so that no random draw decides whether it fails.
import type { TestName } from "./tests-against-patches.ts";

/** By file, the name of the test that catches each bug. */
const TESTS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  "test/raft/paper/leases.test.ts": {
    "lease-kept-after-timeout-now":
      "dissertation §6.4.1 once TimeoutNow has left, this term has no lease any more: it may arrive at any time",
    "lease-kept-during-transfer": "dissertation §6.4.1 during a leadership transfer there is no lease",
    "lease-from-arrival-of-answer":
      "dissertation §6.4.1 a lease counts from when the message was sent, not from when the answer came",
    "lease-by-ticks":
      "dissertation §6.4.1 a lease is judged by the clock: a paused leader that has counted no tick does not trust it",
    "lease-ignores-drift": "dissertation §6.4.1 a wider bound on drift makes the lease shorter",
    "loyalty-forgotten-in-crash":
      "dissertation §6.4.1 a restarted voter may have made a promise just before, so it protects a leader again",
    "loyalty-to-a-known-leader":
      "§6 a follower that learns of a newer term from an answer still refuses its vote while it protects its leader",
    "own-vote-free-of-promises": "dissertation §6.4.1 nor when it is told to campaign",
  },
  "test/raft/paper/leader-death.test.ts": {
    "death-believed-despite-leases":
      "the death of another follower changes nothing, nor does any where reads trust the clock",
  },
  "test/raft/paper/pre-vote.test.ts": {
    "no-check-quorum": "dissertation §6.2 a leader that has not heard of a majority for an election timeout steps down",
  },
  "test/raft/paper/reads.test.ts": {
    "learner-confirms-leader": "dissertation §6.4 a learner's request confirms no leader",
    "pair-read-before-first-commit":
      "§8 a follower's request is not answered before the leader has committed an entry of its own term",
    "read-answer-of-earlier-life":
      "dissertation §6.4 an answer that was meant for an earlier life of the reader is none to this one",
  },
  "test/raft/paper/reluctance.test.ts": {
    "bad-disk-accepts-leadership": "a node ignores a transfer for as long as it is reluctant",
  },
  "test/raft/paper/snapshots.test.ts": {
    "older-snapshot-accepted": "§7 a snapshot that is older than what is committed here is never loaded",
    "chunks-of-two-snapshots": "§7 chunks of different snapshots, or of different leaders, are never mixed",
  },
  "test/raft/paper/terms.test.ts": {
    "older-terms-dropped-silently":
      "§5.1 a request of an older term is refused with the current term, so that its sender learns it",
  },
  "test/raft/paper/transfer.test.ts": {
    "transfer-never-given-up":
      "dissertation §3.10 after an election timeout the transfer is given up, and the leader serves again",
  },
  "test/raft/paper/membership.test.ts": {
    "new-voter-not-replicated-to": "§6 a joint configuration commits only with a majority of both halves",
    "joint-election-by-union": "§6 in a joint configuration an election needs both majorities",
  },
  "src/db/auth/accesses.test.ts": {
    "previous-value-needs-no-read": "a put or a deletion that returns the previous value also reads its keys",
    "delete-prev-kv-needs-no-read": "a put or a deletion that returns the previous value also reads its keys",
  },
  "src/db/auth/auth-state.test.ts": {
    "revoked-permission-remembered": "a permission that was in use ends as soon as its role loses it",
    "grants-cached-too-long": "a permission that was in use ends as soon as its role loses it",
    "deleted-role-stays-with-users": "the users of a deleted role don't get a new role of the same name",
    "old-password-still-signed-in": "a new password signs its user out",
  },
  "src/db/mvcc/compaction.test.ts": {
    "compacted-as-far-as-removed":
      "whether a transaction visits too many keys does not depend on how far compaction has come",
    "compaction-not-resumed": "a store that is opened in the middle of a compaction finishes it",
    "tombstone-not-restored":
      "a deletion that is all that a compaction left of its key is removed by the next one, also after a restart",
    "compaction-ends-open-range": "a range that is being read keeps its revision through a compaction",
  },
  "test/db/mvcc/etcd-semantics.test.ts": {
    "keys-of-lease-in-memory-order": "revoking a lease deletes its keys in one revision, sorted",
    "last-key-decides-comparison": "a comparison of a range holds only if it does for every key",
    "range-compare-last-key-wins": "a comparison of a range holds only if it does for every key",
    "cancellation-empties-stream":
      "cancelling a watcher drops its queued events, but not those of the stream's other watchers",
  },
  "test/db/mvcc/watch-compaction.test.ts": {
    "large-revision-holds-no-history":
      "a client has three seconds to read a large revision; then compaction ends its watchers",
  },
  "test/db/wal/mark.test.ts": {
    "mark-ahead-of-syncs": "the mark doesn't cover a record that is still being written",
  },
  "test/db/wal/pruning.test.ts": {
    "segments-removed-too-early": "segments are removed only when the record that names their snapshots is durable",
  },
  "src/db/replica/cluster/cluster-state.test.ts": {
    "alarm-replaces-others": "a change of one alarm leaves the other alarms of its member and of its type",
  },
  "src/db/replica/disk/disk-health.test.ts": {
    "disk-judged-by-finished-writes": "one entry that hangs is a fault after one and a half election timeouts",
    "disk-judged-without-the-majority": "disks that are alike are no fault, however slow and unsteady",
  },
  "src/db/replica/leases/cluster-clock.test.ts": {
    "deadline-by-own-clock": "a member's time is the leader's reading, plus what its own clock has measured since",
    "cluster-clock-never-set-back":
      "the reading of a later leader sets the time back, and that of an earlier one changes nothing",
  },
  "src/db/replica/snapshots/log-compactor.test.ts": {
    "joiner-forgets-the-voters": "a member that joined later keeps its log until it knows the voters",
  },
  "src/db/replica/snapshots/snapshot-receiver.test.ts": {
    "older-store-accepted": "a store is used for the snapshots that it covers, not for a newer one",
    "complete-taken-for-durable": "a complete store is reported as durable only when its engine has flushed it",
    "first-store-forgotten": "a store that Raft has accepted is kept while the leader sends another",
  },
  "test/db/replica/leases.sim.test.ts": {
    "keep-alive-forgotten":
      "a lease expires without renewals, takes its keys with it, and survives a change of the leader",
    "checkpoint-not-taken-back": "a lease is not renewed while a checkpoint with less time is uncommitted",
    "lease-denied-by-replaced-leader":
      "a leader that is cut off doesn't deny a lease, which its successor may have granted",
    "old-leader-revokes": "a lease that expires at a leader that is cut off isn't revoked through its successor",
    "expiry-dropped-when-refused": "a lease that expires during a leadership transfer ends when that has failed",
    "renewal-never-retried": "a follower asks again if its request about a lease is lost",
  },
  "test/db/replica/membership.test.ts": {
    "first-members-written-once":
      "a leader whose log is too full for the entry that names the first members tries again",
    "silent-newcomer-promoted":
      "a new voter that has never answered gets no vote, also from a leader that had committed nothing at its last tick",
  },
  "test/db/replica/replica.test.ts": {
    "old-refusal-believed": "a refusal of an earlier attempt does not make a proposal go out a second time",
    "replaced-command-applied": "a former leader applies the entries that have replaced its own",
    "applied-before-durable": "a follower applies a committed entry only when its own log has it on disk",
  },
  "test/db/replica/stale-messages.test.ts": {
    "claim-ignores-incarnation":
      "an entry of a member's earlier process is not taken for its pending proposal of the same number",
    "refusal-of-earlier-life":
      "a refusal for a member's earlier process doesn't end its pending proposal of the same number",
    "lease-answer-of-earlier-life":
      "an answer about a lease for a member's earlier process doesn't answer its request of the same number",
    "accepted-terms-cleared-with-batches":
      "a former leader does not refuse a late copy of a proposal that it has appended",
    "proposals-kept-over-snapshot":
      "a proposal that a later leader's snapshot may contain ends as indeterminate, and is applied once",
    "snapshot-keeps-older-proposals":
      "a proposal that a later leader's snapshot may contain ends as indeterminate, and is applied once",
  },
  "test/db/replica/users.test.ts": {
    "anyone-updates-a-member":
      "a user that lost the role root changes no members or alarms, even through a lagging member",
    "users-applied-before-commit-is-durable":
      "a member that restarts alone has every change of users that it acknowledged",
  },
  "src/db/adapters/peers/death-watch.test.ts": {
    "incoming-call-disarms-death-watch":
      "a peer is dead when all connections have ended and a new one is refused, in any order",
  },
  "src/db/adapters/peers/frames.test.ts": {
    "split-header-is-dropped": "frames arrive whole wherever a chunk ends, also within a header",
    "damaged-frame-delivered": "the frames before a damaged one are delivered, and it is not",
  },
  "src/db/adapters/peers/hello.test.ts": {
    "successor-hides-removal": "a removed member learns of its removal from the successor of the member that it calls",
  },
  "src/db/adapters/peers/incoming-connections.test.ts": {
    "old-connection-unregisters-new": "a connection that was replaced isn't reported as lost, and its successor is",
    "pong-repeated-on-wrong-lane":
      "while a long frame arrives, the last pong is repeated on the bulk lane, and on no other",
    "damaged-bulk-stream-stays-open": "a damaged frame closes its connection, on either lane",
  },
  "src/db/adapters/peers/known-members.test.ts": {
    "unknown-caller-never-looked-up-again":
      "a caller that one lookup didn't find is looked up again, and accepted once a peer lists it",
    "own-answer-counts-in-lookup":
      "a member that was away while all others were replaced accepts any caller of its cluster",
  },
  "src/db/adapters/peers/peer-death.test.ts": {
    "reached-address-kept-from-first-time": "a peer that has ended is noticed at the address to which it had moved",
  },
  "src/db/adapters/peers/peer-lanes.test.ts": {
    "heartbeats-behind-entries":
      "on a full link to a peer, heartbeats and votes overtake, and no connection is given up",
  },
  "src/db/adapters/peers/proofs.test.ts": {
    "any-challenge-proves-responder": "a caller gives its proof only to a responder that has proved the same secret",
  },
  "src/db/adapters/peers/tcp-transport.test.ts": {
    "backoff-without-ceiling": "a peer that can't be reached is called at least every 300 ms",
  },
  "src/db/join/admission.test.ts": {
    "unpublished-voter-id-handed-out": "an id is handed out only if it has neither a name nor a vote",
    "id-handed-out-before-its-name": "an id is handed out only if it has neither a name nor a vote",
    "removal-without-replaces": "the leader removes no member that runs, or that the request doesn't name",
    "connected-member-replaced": "the leader removes no member that runs, or that the request doesn't name",
    "clone-replaces-running-original": "a copy of a running member's directory doesn't replace that member",
    "removal-waits-for-version":
      "adding waits for the cluster version; removing doesn't, because a lost member may be what holds it back",
    "newcomer-not-called-back": "the process that asks must be the only one that answers at its URLs",
  },
  "src/db/join/decision.test.ts": {
    "seeds-not-confirmed": "a cluster begins only when every seed is empty, and has seen the same ids",
  },
  "src/db/join/newcomer.test.ts": {
    "no-announcements": "a newcomer ignores an announcement for another name, or from a cluster with another token",
    "announcement-for-any-name":
      "a newcomer ignores an announcement for another name, or from a cluster with another token",
  },
  "src/db/join/repair.test.ts": {
    "rolled-back-member-not-notified":
      "a rolled-back member stops voting at once, and a corrupt one only if it can be replaced",
    "corrupt-alarm-outlives-its-member":
      "an alarm ends with its member; one for no member ends only with such an alarm, and if all agree",
  },
  "src/db/join/rival.test.ts": {
    "rival-ignored": "a member yields only to another cluster or epoch that lists it, has a leader, and isn't smaller",
  },
  "src/db/member/announcer.test.ts": {
    "announcements-need-the-store":
      "announcements wait for the cluster version, but not for a store that is still empty",
    "unlisted-seed-not-notified": "a member announces itself to silent members and seeds, one request at a time",
    "announcements-wait-for-the-timeout":
      "a member announces itself to silent members and seeds, one request at a time",
  },
  "test/db/member/key-expiry.test.ts": {
    "clock-jump-not-noted": "after a crash of all members, overdue keys are gone before any request is served",
    "downtime-not-counted": "after a crash of all members, overdue keys are gone before any request is served",
    "old-deadline-stays": "put, update, transaction and once are one entry each, and a key keeps its lease",
    "keys-expire-a-second-late": "put, update, transaction and once are one entry each, and a key keeps its lease",
    "orphan-ends-at-once": "the lease of a deleted key ends a minute later, unless another key takes it",
    "key-lease-renewed-in-memory": "a renewed lease is an ordinary one, which no downtime ends",
  },
  "test/db/member/shared-waiters.test.ts": {
    "shared-watch-skips-other-clients":
      "a waiter doesn't overtake another client that joined after the shared watch began",
    "compaction-grants-lock": "waiters keep their order when a compaction hides a release from the shared watch",
  },
  "test/db/member/locks.test.ts": {
    "first-deletion-grants-lock": "a waiter doesn't get the lock when only one of the contenders before it has left",
    "waiter-ignores-own-deletion": "a waiter whose key was deleted doesn't get the lock",
    "late-watch-starts-now": "a holder notices a deletion of its key from before its watch began",
    "put-grants-barred-id": "a copy of a contender's put that arrives within a minute is refused",
    "lease-of-put-never-expires": "the lock of a closed client is free after its TTL",
    "renewal-counted-from-answer": "the time of a lease counts from the request to renew it, not from a late answer",
    "cancelled-job-not-recorded":
      "a job that finishes after its call was cancelled is recorded, even through a short outage",
    "closed-lease-renewed": "a lease that the program has closed expires after its TTL",
  },
  "test/db/member/member.test.ts": {
    "removed-learner-keeps-its-leader":
      "a learner believes a peer's report of its removal only when its leader's connection is gone",
    "admission-without-quorum": "a leader that is cut off proposes nothing for a newcomer",
    "read-shares-batch-in-flight": "a read isn't confirmed by the round of heartbeats that left before it began",
  },
  "src/db/api/services/watch/watch-batches.test.ts": {
    "watch-batch-mutates-shared-events": "watchers that share the events of a revision each get them once",
  },
  "test/db/api/auth.test.ts": {
    "defragment-for-every-user": "what a user may not read or write is refused, however it is wrapped",
  },
  "test/db/api/kv.test.ts": {
    "compare-only-txn-is-serializable": "a transaction that only compares is linearizable",
  },
  "test/db/api/old-state.test.ts": {
    "joining-member-is-open":
      "a member that has never caught up refuses every call but the probe, and the status of its page",
  },
  "test/db/api/recipes.test.ts": {
    "lock-granted-from-stale-store":
      "a lock isn't granted by a member that hasn't applied the end of the waiter's lease yet",
    "unlock-keeps-the-key": "unlocking deletes the holder's key",
  },
  "test/db/api/services.test.ts": {
    "lease-keys-read-without-linearizing": "the keys of a lease are read linearizably",
    "promotion-ignored": "cluster: members come, are promoted and go; addresses are checked",
  },
  "test/lab/join/last-episodes.sim.test.ts": {
    "fork-forgotten-at-restart": "restored volumes, the newest last",
    "late-volume-not-noticed": "late log disks",
    "former-log-refused": "a log disk later than the wait",
    "corrupt-member-stays-beyond-budget": "damage beyond the budget",
    "restart-admits-removed-member": "removed machines return",
  },
  "src/server/start/bootstrap.test.ts": {
    "join-trusts-first-answer": "a member that joins takes its ids from the cluster",
    "verdict-before-all-were-asked":
      "a blank majority doesn't begin before a slow member has answered that it knows this one",
  },
  "src/server/start/first-start.test.ts": {
    "lagging-peer-vouches-for-newness":
      "only a member that has caught up can say that an id was never published, or was removed",
    "half-blank-is-enough": "half of the first members don't begin a cluster, but a majority does",
  },
  "src/server/identity/member-record.test.ts": {
    "catching-up-not-read-back": "a member that restarts before its first catch-up still has to catch up",
    "force-applied-at-every-start":
      "--force-new-cluster applies once while it stays set, and again after a start without it",
  },
  "src/server/identity/move-aside.test.ts": {
    "identity-moved-with-the-rest": "the identity moves last, after a sync, so that a crash leaves no data without it",
  },
  "src/server/peers/peers.test.ts": {
    "announcements-ignored-while-starting": "a member that is still looking for its cluster hears announcements",
    "epoch-not-compared":
      "a member accepts a peer of its own epoch, and refuses one that was left behind in the former",
  },
  "src/server/start/moved.test.ts": {
    "move-id-not-stored":
      "a moved member reports the same random id after a restart, so it finds the epoch that has counted it",
  },
  "src/protocol/http2/client-connection.test.ts": {
    "stream-window-not-returned": "a receiver returns the window of a stream, so a message of several windows arrives",
    "stream-limit-ignored": "no more streams are opened than the server allows",
  },
  "src/client/connection/request.test.ts": {
    "later-attempt-clears-doubt": "a write stays indeterminate if a later try is certainly not applied",
  },
  "src/client/grpc/liveness.test.ts": {
    "hung-member-never-left":
      "a server that owes an answer is pinged after 300 ms, and silent when nothing comes within 500 ms",
  },
  "src/client/lease-expiry.test.ts": {
    "loss-reported-by-timer": "after a pause of the process, a lease counts as lost before any timer has run",
  },
  "test/client/calls/calls.test.ts": {
    "timed-out-write-counts-as-not-now": 'after "etcdserver: request timed out" a write is indeterminate',
  },
  "test/client/calls/overlapping.test.ts": {
    "overlapping-reads-mix-revisions": "overlapping reads of a transaction see one revision, and no increment is lost",
    "overlapping-reads-lose-update": "overlapping reads of a transaction see one revision, and no increment is lost",
  },
  "test/client/calls/increment.test.ts": {
    "increment-drops-lease": "a later increment leaves its key in the first window",
    "update-overtakes-increment": "an update runs between earlier and later increments that fall back",
    "increment-overtakes-update": "increments are in flight together, but wait for the client's update of their key",
  },
  "src/client/recipes/key-queues.test.ts": {
    "cancelled-call-blocks-queue": "a call that is cancelled while it waits doesn't block its queue",
  },
  "test/client/suite/suite.test.ts": {
    "unknown-write-retried":
      "the client > over streams in memory > errors > a write whose answer is lost is indeterminate, and is applied once",
    "transaction-checks-written-keys":
      "the client > over streams in memory > update and transaction > a transaction keeps the revision of its first read, and also checks the keys that it doesn't write",
    "transaction-revision-drifts":
      "the client > over streams in memory > update and transaction > a transaction keeps the revision of its first read, and also checks the keys that it doesn't write",
    "retried-enqueue-takes-header-revision":
      "the client > over streams in memory > leases, locks and elections > a lock whose request is retried has the revision at which its key was created",
  },
  "test/client/watch/resume.test.ts": {
    "fragments-dropped": "fragments are delivered together; an incomplete message is requested again",
    "watch-position-not-pinned-at-creation": "a loss before the first event loses nothing that came after the creation",
  },
};

/** The names of the bugs, each with its test. */
export const catchingTests: readonly (readonly [string, TestName])[] = Object.entries(TESTS).flatMap(([file, bugs]) =>
  Object.entries(bugs).map(([bug, name]) => [bug, { file, name }] as const),
);
