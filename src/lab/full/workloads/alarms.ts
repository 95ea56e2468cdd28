// An alarm in the middle of a run: raised by the operator or by a put beyond the quota, and then disarmed.
import type { Client } from "../../../client/index.ts";
import { AlarmRequest_AlarmAction, AlarmType, Maintenance } from "../../../protocol/etcd/proto/index.ts";
import { SMALL_QUOTA_BYTES } from "../plan.ts";
import { LONG_TTL_SECONDS, type RunStage } from "../stage.ts";
import { PRIVATE_PREFIX } from "../users.ts";

const { ACTIVATE, DEACTIVATE } = AlarmRequest_AlarmAction;
const KEY = `${PRIVATE_PREFIX}alarm`;
const POLL_MS = 200;

export async function raiseAlarm(stage: RunStage): Promise<void> {
  const { run, plan } = stage;
  const random = run.random("alarm");
  await run.sleep(random.integer({ from: 0, to: plan.faultsMs / 2 }));
  const member = random.pick(run.members);
  await using client = stage.connect("root", { members: [member], requestTimeoutMs: 1000 });
  if (plan.shortage === "quota") {
    await stage.expectRejection(
      "a put beyond the quota",
      client.put(KEY, new Uint8Array(SMALL_QUOTA_BYTES)),
      "no space",
    );
  } else {
    await stage.tryCall(activateAndProbe(stage, client, run.cluster.member(member).id));
  }
  await run.sleep(random.integer({ from: 0, to: random.pick([500, 3000]) }));
  keepDisarming(stage).catch((error) => run.fail(error));
}

async function activateAndProbe(stage: RunStage, client: Client, memberID: bigint): Promise<void> {
  const isCorrupt = stage.plan.shortage === "CORRUPT";
  const alarm = isCorrupt ? AlarmType.CORRUPT : AlarmType.NOSPACE;
  const refusal = isCorrupt ? "corrupt cluster" : "no space";
  await client.connection.unary(Maintenance.method.alarm, { action: ACTIVATE, memberID, alarm });
  const raised = (await listAlarms(client)).map((each) => [each.memberID, each.alarm]);
  stage.expectEqual("the raised alarms", raised, [[memberID, alarm]]);
  await Promise.all([
    stage.expectRejection("a put under an alarm", client.put(KEY, "refused"), refusal),
    stage.expectRejection(
      "an update under an alarm",
      client.update(KEY, () => "refused"),
      refusal,
    ),
    stage.expectRejection("a grant under an alarm", client.grantLease(LONG_TTL_SECONDS), refusal),
  ]);
  // NOSPACE still allows reads and deletes, whereas CORRUPT allows neither.
  const refusals = await Promise.all(
    [client.get(KEY), client.delete(KEY)].map((call) => stage.isRefused(call, refusal)),
  );
  stage.expectEqual("whether a get and a deletion are rejected during an alarm", refusals, [isCorrupt, isCorrupt]);
}

/** Never resolves, because an activation of unknown outcome may be applied at any later time. */
async function keepDisarming(stage: RunStage): Promise<void> {
  const { run } = stage;
  const client = stage.connect("root", { requestTimeoutMs: 2000 });
  const disarm = async (): Promise<void> => {
    for (const { memberID, alarm } of await listAlarms(client)) {
      await client.connection.unary(Maintenance.method.alarm, { action: DEACTIVATE, memberID, alarm });
      stage.counts["alarms disarmed"]++;
    }
  };
  for (;;) {
    if (isAlarmRaised(stage)) await stage.tryCall(disarm());
    await run.sleep(POLL_MS);
  }
}

/** Inspects the members' state directly, which is cheaper than polling them with RPCs. */
function isAlarmRaised({ run }: RunStage): boolean {
  return run.members.some((name) => (run.cluster.member(name).running?.alarms.list().length ?? 0) > 0);
}

async function listAlarms({ connection }: Client) {
  return (await connection.unary(Maintenance.method.alarm, {}, { kind: "read" })).alarms;
}
