// The differences that each version accepts. README.md explains which differences qualify.

export interface AcceptedDifference {
  /** The earlier releases that behave differently. */
  readonly comparedWith: readonly string[];
  /** A filter, as on the command line. */
  readonly cells: string;
  /** The accepted regressions, as the report names them. Any other regression in these cells is still reported. */
  readonly regressions: readonly string[];
  readonly reason: string;
}

const ABORTS_AROUND_RELEASES: readonly AcceptedDifference[] = [
  {
    comparedWith: ["0.5.0", "0.6.0"],
    cells: "client/*/*/{release,resign,revoke,revoke-id}-after-puts-aborted",
    regressions: ["error (IndeterminateError cancelled)"],
    reason: "A release that is aborted while it waits for earlier writes continues, so its outcome is unknown.",
  },
  {
    comparedWith: ["0.5.0", "0.6.0"],
    cells: "client/*/mixed-*/{put,put-with-ttl,delete,txn,increment,add-role,grant-lease,lease}-aborted",
    regressions: ["error (RpcError cancelled)"],
    reason: "A write that is aborted while it waits behind a release was never sent, so it is not indeterminate.",
  },
];

/** The key is the version of the build under test. */
export const ACCEPTED: Readonly<Record<string, readonly AcceptedDifference[]>> = {
  "0.7.0": [
    ...ABORTS_AROUND_RELEASES,
    {
      comparedWith: ["0.6.1"],
      cells: "course/held-messages/failovers",
      regressions: ["more messages"],
      reason: "Failovers are several times faster than in 0.6.1, so a leader is replicating for more of the run.",
    },
    {
      comparedWith: ["0.6.0"],
      cells: "client/healthy/mixed-burst/!(load)",
      regressions: ["slower"],
      reason: "Since 0.6.1, a write follows the earlier releases of its client, which wait for the burst's increments.",
    },
  ],
  "0.6.1": [
    {
      comparedWith: ["0.5.0"],
      cells: "client/slow/{burst,steady}",
      regressions: ["slower"],
      reason: "A client has at most 1,024 calls in flight, and programs written for 0.6.0 rely on that limit.",
    },
    {
      comparedWith: ["0.5.0"],
      cells: "client/*/{burst,steady}/{put,put-with-ttl,delete,txn,increment,add-role,grant-lease,lease}-aborted",
      regressions: ["error (RpcError cancelled)"],
      reason: "As in 0.6.0, a write that is aborted in the call queue was never sent, so it is not indeterminate.",
    },
    {
      comparedWith: ["0.5.0"],
      cells: "client/*/*/update-callback-aborted",
      regressions: ["error (RpcError cancelled)"],
      reason:
        "An aborted update rejects with its callback's error in 0.5.0, but does not wait for the callback in 0.6.0.",
    },
    {
      comparedWith: ["0.5.0"],
      cells: "client/{leader-crash,leader-hang}/*/backup",
      regressions: ["slower"],
      reason: "A backup waits 6 seconds longer for a silent member, as in 0.6.0. In 0.5.0, a short pause made it fail.",
    },
    {
      comparedWith: ["0.5.0"],
      cells: "client/leader-hang/steady/{release,resign,revoke}-after-puts-aborted",
      regressions: ["reordered"],
      reason:
        "0.5.0 abandons an aborted release, but 0.6.0 retries it at another member. The hung member can apply earlier writes after that: their order is promised only on a healthy connection.",
    },
    ...ABORTS_AROUND_RELEASES,
    {
      comparedWith: ["0.5.0"],
      cells: "members/production/unreachable-peers/go-client",
      regressions: ["slower"],
      reason:
        "A restarted member whose peers are silent makes Go calls wait, as in 0.6.0, so that they outlast a cluster restart.",
    },
  ],
};
