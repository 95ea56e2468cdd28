// `keelson member trim`: shrinks a cluster whose hosts are numbered, such as the pods of a StatefulSet.
import { existsSync } from "node:fs";
import { type Command, InvalidArgumentError } from "commander";
import { printable } from "../../../base/index.ts";
import type { ClusterConnection } from "../../../client/internal/index.ts";
import { writeStderr, writeStdout } from "../../../platform/terminal/index.ts";
import {
  Cluster,
  Maintenance,
  type Member,
  type MemberListResponse,
  type StatusResponse,
} from "../../../protocol/etcd/proto/index.ts";
import { continueWhenOutputIsClosed } from "../../closed-output.ts";
import { ConfigError, integer } from "../../flags.ts";
import { acceptedPassword } from "../apply-users.ts";
import { callEachEndpoint } from "../each-endpoint.ts";
import { memberRemovedRendering } from "../output/member-renderings.ts";
import { isTransient, RetryableFailure, retryTransient } from "../retry-transient.ts";
import { CommandFailure, DatabaseCommand, type DatabaseFlags, inSession, type Session } from "../session.ts";

interface TrimFlags extends DatabaseFlags {
  readonly peerUrl: string;
  readonly check: boolean;
  readonly rollout?: Rollout;
  readonly skipWithoutSecrets: boolean;
}

/** Two versions of the hosts' settings. If they differ, the hosts restart one at a time, from the highest number. */
interface Rollout {
  readonly from: string;
  readonly to: string;
}

/** The hosts to keep: those whose peer URL matches `pattern` with a number below `count`. */
interface Hosts {
  readonly pattern: string;
  readonly count: number;
}

const PLACEHOLDER = "{n}";
/** A member that accepts no connection for this long counts as stopped. */
const PROBE_TIMEOUT_MS = 2000;
/** A smaller cluster has no quorum during any restart. */
const FAULT_TOLERANT_SIZE_MIN = 3;

const HELP = `
Use this command to scale down a cluster whose hosts are numbered from 0:

  1. Run the command with --check. The check fails if the remaining members would
     not have a quorum. If no quorum is reachable now, it passes with a warning.
  2. Stop the members that you want to remove. With --initial-cluster-state=auto,
     a removed member would rejoin the cluster if it were restarted.
  3. Run the command without --check. It waits up to --command-timeout for those
     members to stop and for the cluster to have a leader.

Members whose peer URL does not match the pattern are never removed.

With --rollout FROM:TO, the check also covers a rolling restart of the remaining
hosts, starting with the highest number, as in a StatefulSet. FROM and TO are
arbitrary labels for the current and the new configuration. Equal labels mean that
no host restarts. A cluster of one or two members is always unavailable during a
restart, so the check allows that downtime.

Example: scale down from five members to db-0, db-1 and db-2.
  keelson member trim 3 --peer-url "https://db-{n}.example:2380" --check
  keelson member trim 3 --peer-url "https://db-{n}.example:2380"`;

export function trimCommand(): Command {
  return new DatabaseCommand("trim")
    .summary("scale down a cluster of numbered hosts")
    .description("Removes the members whose host number is <count> or higher, after they have stopped.")
    .argument(
      "<count>",
      "number of hosts to keep; 3 keeps hosts 0, 1 and 2",
      integer({ from: 1, to: Number.MAX_SAFE_INTEGER }),
    )
    .requiredOption(
      "--peer-url <pattern>",
      `peer URL of the hosts, with ${PLACEHOLDER} in place of the host number`,
      parseUrlPattern,
    )
    .option("--check", "only check that the cluster would keep its quorum without these members", false)
    .option("--rollout <from:to>", "with --check, also check a rolling restart if the two labels differ", parseRollout)
    .option(
      "--skip-without-secrets",
      "with --check, skip the check if a certificate file or the password is missing",
      false,
    )
    .addHelpText("after", HELP)
    .action(async (count: number, flags: TrimFlags) => {
      if (!flags.check && (flags.rollout !== undefined || flags.skipWithoutSecrets))
        throw new ConfigError("member trim: --rollout and --skip-without-secrets need --check");
      const missing = flags.skipWithoutSecrets ? missingSecret(flags) : undefined;
      if (missing !== undefined) return warnUnchecked(`${missing} is missing`);
      const hosts = { pattern: flags.peerUrl, count };
      const restarts = flags.rollout?.from !== flags.rollout?.to;
      continueWhenOutputIsClosed();
      const password = await acceptedPassword(flags);
      await inSession({ ...flags, ...(password !== undefined && { password }) }, (session) =>
        flags.check ? checkQuorum(session, hosts, { restarts }) : retryTransient(session, () => trim(session, hosts)),
      );
    });
}

async function trim(session: Session, hosts: Hosts): Promise<void> {
  const { connection, flags, write, print } = session;
  const surplus = surplusMembers(await listMembers(session), hosts);
  if (surplus.length === 0) writeStderr("No member to remove\n");
  const running = await answeringMembers(
    surplus,
    { ...session, flags: { ...flags, dialTimeout: PROBE_TIMEOUT_MS } },
    requestStatus,
  );
  if (running.length > 0)
    throw new RetryableFailure(`cannot remove members that are still running; stop ${formatNames(running)}`);
  for (const { ID } of surplus)
    print(memberRemovedRendering(ID, await connection.unary(Cluster.method.memberRemove, { ID }, write)));
}

async function checkQuorum(
  session: Session,
  hosts: Hosts,
  { restarts }: { readonly restarts: boolean },
): Promise<void> {
  const members = await listMembers(session).catch((error: unknown) => {
    if (!isTransient(error)) throw error;
    warnUnchecked(`no quorum is reachable: ${error.message}`);
  });
  if (members === undefined) return;
  const voters = members.filter(({ isLearner }) => !isLearner);
  const surplus = surplusMembers(members, hosts).filter((member) => voters.includes(member));
  const remaining = voters.filter((voter) => !surplus.includes(voter));
  // The first restart is the worst case, because each later restart waits until the previous hosts are ready.
  const restarting = restarts && members.length >= FAULT_TOLERANT_SIZE_MIN ? highestNumbered(remaining, hosts) : [];
  const stopping = [...surplus, ...restarting];
  if (stopping.length === 0) return void writeStdout("No voting member has to stop\n");
  const others = remaining.filter((voter) => !restarting.includes(voter));
  const running = await answeringMembers(others, session, linearizableList);
  const quorum = Math.floor(voters.length / 2) + 1;
  const outcome = `stopping ${formatNames(stopping)} leaves ${running.length} of ${voters.length} voting members running, and the quorum is ${quorum}`;
  if (running.length >= quorum) return void writeStdout(`Safe: ${printable(outcome)}\n`);
  const failure = (advice: string) => new CommandFailure(`${outcome}; ${advice}`);
  if (others.length >= quorum)
    throw failure(`start ${formatNames(others.filter((voter) => !running.includes(voter)))} first`);
  if (remaining.length < quorum) throw failure(`keep at least ${quorum} in this step`);
  throw failure(surplus.length > 0 ? "remove and restart in two steps" : "wait until the learners are promoted");
}

function warnUnchecked(reason: string): void {
  writeStderr(`keelson: warning: not checked, because ${printable(reason)}\n`);
}

/**
 * Describes the first missing password or certificate file, if any. Argo CD runs the check before its first sync, when
 * the secrets may not exist yet.
 */
function missingSecret({ cacert, cert, key, user, password }: TrimFlags): string | undefined {
  if (user && password === undefined && !user.includes(":")) return `the password of ${user}`;
  return [cacert, cert, key].find((file) => file && !existsSync(file));
}

/** Returns the member with the highest host number, or an empty list if no member matches the pattern. */
function highestNumbered(members: readonly Member[], { pattern }: Hosts): readonly Member[] {
  const hostNumberOf = ({ peerURLs }: Member): number =>
    Math.max(...peerURLs.map((url) => parseHostNumber(url, pattern) ?? -1));
  const numbered = members.filter((member) => hostNumberOf(member) >= 0);
  return numbered.sort((a, b) => hostNumberOf(a) - hostNumberOf(b)).slice(-1);
}

/** Lists the members. Succeeds only on a member that has caught up with a leader. */
function linearizableList(connection: ClusterConnection, read: Session["read"]): Promise<MemberListResponse> {
  return connection.unary(Cluster.method.memberList, { linearizable: true }, read);
}

/** Requests the status. Succeeds on any running member, even without a leader. */
function requestStatus(connection: ClusterConnection, read: Session["read"]): Promise<StatusResponse> {
  return connection.unary(Maintenance.method.status, {}, read);
}

async function listMembers({ connection, read }: Session): Promise<readonly Member[]> {
  return (await linearizableList(connection, read)).members;
}

/**
 * Returns the members to remove. Throws CommandFailure if the pattern matches no member, because a misspelled pattern
 * would make every step look safe.
 */
function surplusMembers(members: readonly Member[], { pattern, count }: Hosts): readonly Member[] {
  const urls = members.flatMap(({ peerURLs }) => peerURLs);
  if (urls.every((url) => parseHostNumber(url, pattern) === undefined))
    throw new CommandFailure(`--peer-url ${pattern} matches no member; their peer URLs are ${urls.sort().join(", ")}`);
  return members.filter(({ peerURLs }) => peerURLs.some((url) => (parseHostNumber(url, pattern) ?? 0) >= count));
}

/** Returns the members that respond to `call` at one of their client URLs with their own member ID. */
async function answeringMembers(
  members: readonly Member[],
  { flags, read }: Session,
  call: (connection: ClusterConnection, read: Session["read"]) => Promise<MemberListResponse | StatusResponse>,
): Promise<readonly Member[]> {
  const urls = members.flatMap(({ clientURLs }) => clientURLs);
  const answers = await callEachEndpoint(urls, flags, (connection) => call(connection, read));
  return members.filter(({ ID }) =>
    answers.some((result) => "answer" in result && result.answer.header?.memberId === ID),
  );
}

/** Returns the host number in `url`, or undefined if `url` does not match `pattern`. */
function parseHostNumber(url: string, pattern: string): number | undefined {
  const [before = "", after = ""] = pattern.split(PLACEHOLDER);
  const digits = url.slice(before.length, url.length - after.length);
  return /^(0|[1-9]\d*)$/.test(digits) && url === before + digits + after ? Number(digits) : undefined;
}

function formatNames(members: readonly Member[]): string {
  const names = members.map(({ name, ID }) => name || ID.toString(16));
  return names.sort().join(", ");
}

function parseUrlPattern(text: string): string {
  if (/^https?:\/\//.test(text) && text.split(PLACEHOLDER).length === 2) return text;
  throw new InvalidArgumentError(`Allowed: a URL with one ${PLACEHOLDER}, such as https://db-{n}.example:2380.`);
}

function parseRollout(text: string): Rollout {
  const [from, to, ...rest] = text.split(":");
  if (from !== undefined && to && rest.length === 0) return { from, to };
  throw new InvalidArgumentError("Allowed: two names with a colon between them, such as v1:v2.");
}
