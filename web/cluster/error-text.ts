// The cluster's errors, reworded for the page. etcd's own texts are meant for programs.

const TEXTS: readonly (readonly [refusal: RegExp, words: string])[] = [
  [
    /unhealthy cluster/,
    "Not now: the cluster has had its leader for less than 5 s, or would lose its majority. Try again in a moment.",
  ],
  [/in sync with leader/, "It hasn't caught up with the leader yet. Try again in a moment."],
  [/Peer URLs already exists/, "A member with this peer URL exists already."],
  [/not enough started members/, "Too few running members would be left for a majority."],
  [/too many learner members/, "There is a learner already. Give it a vote or remove it first."],
  [/permission denied/, "Your user may not do this."],
  [/request timed out/, "The cluster did not answer in time."],
  [/no leader/, "The cluster has no leader."],
];

export function errorText(refusal: string): string {
  return TEXTS.find(([pattern]) => pattern.test(refusal))?.[1] ?? refusal.replace(/^etcdserver: /, "");
}
