// `keelson endpoint`: the status, health and hash of each member.
import { Command } from "commander";
import { printable } from "../../../base/index.ts";
import { writeStderr } from "../../../platform/terminal/index.ts";
import { KV, Maintenance } from "../../../protocol/etcd/proto/index.ts";
import { continueWhenOutputIsClosed } from "../../closed-output.ts";
import { integer } from "../../flags.ts";
import { programName } from "../../package.ts";
import { callEachEndpoint, endpointsToDiagnose, reportFailedEndpoints } from "../each-endpoint.ts";
import { hintLine } from "../hints.ts";
import {
  type EndpointHealth,
  hashesRendering,
  healthLine,
  healthRendering,
  statusRendering,
} from "../output/endpoint-renderings.ts";
import { alarmName } from "../output/member-renderings.ts";
import { CommandFailure, DatabaseCommand, type DatabaseFlags, type Session } from "../session.ts";
import { listAlarms } from "./alarm.ts";

interface ClusterFlag {
  readonly cluster: boolean;
}

const HELP = `
The command queries each address in --endpoints. With --cluster, it queries every
member of the cluster at the member's advertised client URLs.

Exit status: 0 all endpoints responded, 1 at least one did not, or --cluster
found no quorum`;

export function endpointCommand(): Command {
  return new Command("endpoint")
    .description("Shows the status, health or data hash of each member.")
    .addHelpText("after", HELP)
    .addCommand(statusCommand())
    .addCommand(healthCommand())
    .addCommand(hashKvCommand());
}

function statusCommand(): Command {
  return new DatabaseCommand("status")
    .summary("show version, size, leader and Raft state")
    .description(
      "Prints each endpoint's address, member ID, version, store size, leader and learner status, Raft term, " +
        "commit index, applied index and errors. The version is the etcd version that the member is compatible " +
        "with.",
    )
    .option("--cluster", "query all members of the cluster", false)
    .addHelpText("after", HELP)
    .sessionAction(async (session, flags: DatabaseFlags & ClusterFlag) => {
      const endpoints = await endpointsToDiagnose(session, flags);
      const answers = await callEachEndpoint(endpoints, session.flags, (connection) =>
        connection.unary(Maintenance.method.status, {}, session.read),
      );
      const successes = reportFailedEndpoints(
        answers,
        (endpoint, why) => `Failed to get the status of endpoint ${endpoint} (${why})`,
      );
      session.print(statusRendering(successes.map(({ endpoint, answer }) => ({ endpoint, status: answer }))));
    });
}

function healthCommand(): Command {
  return new DatabaseCommand("health")
    .summary("check that members can serve requests")
    .description(
      "Sends a linearizable read to each endpoint. The read succeeds only if the cluster has a quorum. An active " +
        "alarm blocks writes and causes a warning, but does not change the exit status.",
    )
    .option("--cluster", "query all members of the cluster", false)
    .addHelpText("after", HELP)
    .sessionAction(async (session, flags: DatabaseFlags & ClusterFlag) => {
      const endpoints = await endpointsToDiagnose(session, flags);
      const healths = await Promise.all(endpoints.map((endpoint) => checkHealth(endpoint, session)));
      continueWhenOutputIsClosed();
      session.print(healthRendering(healths));
      const failing = healths.filter(({ error }) => error !== undefined);
      if (flags.writeOut === "simple") writeStderr(failing.map(healthLine).join(""));
      const healthy = healths.find(({ error }) => error === undefined);
      if (healthy === undefined) writeStderr(hintLine(failing[0]?.failure, process.stderr));
      else await warnOfAlarms(healthy.endpoint, session);
      if (failing.length > 0) throw new CommandFailure("unhealthy cluster");
    });
}

function hashKvCommand(): Command {
  return new DatabaseCommand("hashkv")
    .summary("print a hash of all keys and their history")
    .description(
      "Prints a hash of all keys and their history. All healthy members have the same hash at the same revision.",
    )
    .option("--cluster", "query all members of the cluster", false)
    .option(
      "--rev <revision>",
      "hash up to this revision; 0 means the latest revision",
      integer({ from: 0, to: Number.MAX_SAFE_INTEGER }),
      0,
    )
    .addHelpText("after", HELP)
    .sessionAction(async (session, flags: DatabaseFlags & ClusterFlag & { readonly rev: number }) => {
      const endpoints = await endpointsToDiagnose(session, flags);
      const answers = await callEachEndpoint(endpoints, session.flags, (connection) =>
        connection.unary(Maintenance.method.hashKV, { revision: BigInt(flags.rev) }, session.read),
      );
      const successes = reportFailedEndpoints(
        answers,
        (endpoint, why) => `Failed to get the hash of endpoint ${endpoint} (${why})`,
      );
      session.print(hashesRendering(successes.map(({ endpoint, answer }) => ({ endpoint, hash: answer }))));
    });
}

async function checkHealth(
  endpoint: string,
  { flags, read }: Session,
): Promise<EndpointHealth & { readonly failure: unknown }> {
  const startMs = performance.now();
  const [answer] = await callEachEndpoint([endpoint], flags, (connection) =>
    connection.unary(KV.method.range, { key: Buffer.from("health") }, read),
  );
  const failure = answer !== undefined && "error" in answer ? answer.error : undefined;
  // As in etcdctl, "permission denied" counts as healthy: the member has answered a linearizable read.
  const error = failure?.code === "permission-denied" ? undefined : failure?.message;
  return { endpoint, tookMs: performance.now() - startMs, error, failure };
}

/** Warns about active alarms. A cluster with an alarm passes the read check even though it rejects puts. */
async function warnOfAlarms(endpoint: string, { flags, read }: Session): Promise<void> {
  const [result] = await callEachEndpoint([endpoint], flags, (connection) => listAlarms({ connection, read }));
  if (result === undefined) return;
  if ("error" in result) {
    writeStderr(`keelson: warning: cannot check the alarms: ${printable(result.error.message)}\n`);
    return;
  }
  for (const type of new Set(result.answer.alarms.map(({ alarm }) => alarmName(alarm))))
    writeStderr(
      `keelson: warning: the ${type} alarm is active, so puts are refused; see ${programName()} alarm --help\n`,
    );
}
