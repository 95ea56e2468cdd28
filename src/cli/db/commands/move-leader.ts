// `keelson move-leader`: transfers leadership.
import type { Command } from "commander";
import { writeStdout } from "../../../platform/terminal/index.ts";
import { Cluster, Maintenance, type StatusResponse } from "../../../protocol/etcd/proto/index.ts";
import { callEachEndpoint, type EndpointAnswer } from "../each-endpoint.ts";
import { CommandFailure, DatabaseCommand, type Session } from "../session.ts";
import { hexId } from "../values.ts";

export function moveLeaderCommand(): Command {
  return new DatabaseCommand("move-leader")
    .description("Transfers leadership to another member. --endpoints must include the current leader.")
    .argument("<id>", "ID of the new leader, in hexadecimal", hexId)
    .sessionAction(moveLeader);
}

async function moveLeader(session: Session, target: bigint): Promise<void> {
  const { flags, read, write } = session;
  const statuses = await callEachEndpoint(flags.endpoints, flags, (connection) =>
    connection.unary(Maintenance.method.status, {}, read),
  );
  const leader = statuses.find(
    (result) => "answer" in result && result.answer.leader === result.answer.header?.memberId,
  );
  if (leader === undefined || !("answer" in leader)) throw await missingLeaderError(session, statuses);
  const [transfer] = await callEachEndpoint([leader.endpoint], flags, (connection) =>
    connection.unary(Maintenance.method.moveLeader, { targetID: target }, write),
  );
  if (transfer !== undefined && "error" in transfer) throw transfer.error;
  writeStdout(`Leadership transferred from ${leader.answer.leader.toString(16)} to ${target.toString(16)}\n`);
}

/** Builds the error for the case that no endpoint is the leader. The error includes the leader's URL, if known. */
async function missingLeaderError(
  { connection, flags, read }: Session,
  statuses: readonly EndpointAnswer<StatusResponse>[],
): Promise<Error> {
  const leaders = statuses.flatMap((result) => ("answer" in result ? [result.answer.leader] : []));
  const [first] = statuses;
  if (leaders.length === 0 && first !== undefined && "error" in first) return first.error;
  const problem = `no leader endpoint given at [${flags.endpoints.join(" ")}]`;
  const id = leaders.find((leader) => leader !== 0n);
  if (id === undefined) return new CommandFailure(`${problem}; these members have no leader: retry after the election`);
  const { members } = await connection.unary(Cluster.method.memberList, {}, read);
  const [url = "URL"] = members.find((member) => member.ID === id)?.clientURLs ?? [];
  return new CommandFailure(`${problem}; the leader is ${id.toString(16)}: retry with --endpoints ${url}`);
}
