// `keelson alarm`: lists and disarms the members' alarms.
import { Command } from "commander";
import {
  type AlarmMember,
  AlarmRequest_AlarmAction,
  type AlarmResponse,
  Maintenance,
} from "../../../protocol/etcd/proto/index.ts";
import { alarmsRendering } from "../output/member-renderings.ts";
import { DatabaseCommand, type Session } from "../session.ts";

const HELP = `
NOSPACE  A member's store has reached its quota, so the cluster rejects writes
         that need more space. Delete keys, then run the commands compact,
         defrag and alarm disarm.
CORRUPT  A member's data differs from the other members' data. The cluster
         rejects writes, and the affected member rejects linearizable reads.
         Replace the member, then run alarm disarm.`;

export function alarmCommand(): Command {
  return new Command("alarm")
    .description("Lists and clears (disarms) the cluster's alarms.")
    .addHelpText("after", HELP)
    .addCommand(subcommand("list", "list all alarms", listAlarms))
    .addCommand(subcommand("disarm", "clear all alarms", disarmAlarms));
}

function subcommand(name: string, summary: string, action: (session: Session) => Promise<AlarmResponse>): Command {
  return new DatabaseCommand(name)
    .summary(summary)
    .description(`${summary.slice(0, 1).toUpperCase()}${summary.slice(1)}. Prints the member and type of each alarm.`)
    .addHelpText("after", HELP)
    .sessionAction(async (session) => session.print(alarmsRendering(await action(session))));
}

/** The active alarms of the whole cluster. */
export function listAlarms({ connection, read }: Pick<Session, "connection" | "read">): Promise<AlarmResponse> {
  return connection.unary(Maintenance.method.alarm, { action: AlarmRequest_AlarmAction.GET }, read);
}

/** Clears all alarms. The API clears only one alarm per request. */
async function disarmAlarms(session: Session): Promise<AlarmResponse> {
  const { connection, write } = session;
  const raised = await listAlarms(session);
  const disarmed: AlarmMember[] = [];
  for (const { memberID, alarm } of raised.alarms) {
    const request = { action: AlarmRequest_AlarmAction.DEACTIVATE, memberID, alarm };
    disarmed.push(...(await connection.unary(Maintenance.method.alarm, request, write)).alarms);
  }
  return { ...raised, alarms: disarmed };
}
