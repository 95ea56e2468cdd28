// The cluster's errors, reworded for the page. etcd's own texts are meant for programs.

const TEXTS: readonly (readonly [refusal: RegExp, words: string])[] = [
  [
    /unhealthy cluster/,
    "The change was rejected because the leader was elected less than 5 seconds ago, or because the cluster would lose quorum. Try again in a moment.",
  ],
  [/in sync with leader/, "The learner hasn't caught up with the leader yet. Try again in a moment."],
  [/Peer URLs already exists/, "A member with this peer URL already exists."],
  [/not enough started members/, "Too few running members would be left for a quorum."],
  [/too many learner members/, "The cluster already has a learner. Promote or remove that learner first."],
  [/not supported for learner/, "This member is a learner, which can only list keys. Open a voting member's page."],
  [/request is too large|received message larger/, "The value is larger than the member's --max-request-bytes."],
  [/database space exceeded/, "The store is full. Delete keys, compact and defragment, then disarm the NOSPACE alarm."],
  [/permission denied/, "You don't have permission to do this."],
  [/invalid auth token|user name is empty/, "The request was rejected because you were not signed in. Try again."],
  [/request timed out/, "The cluster did not respond in time."],
  [/no leader/, "The cluster has no leader."],
];

export function errorText(refusal: string): string {
  return TEXTS.find(([pattern]) => pattern.test(refusal))?.[1] ?? refusal.replace(/^etcdserver: /, "");
}
