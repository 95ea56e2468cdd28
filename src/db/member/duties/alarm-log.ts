// Logs alarms when they are raised or disarmed, with advice for the operator.
import type { Alarm, ReplicaView } from "../../replica/index.ts";
import type { MemberConfig } from "../config.ts";
import { idText } from "../ids.ts";
import type { EventLog } from "../ports.ts";

const TEXTS: Readonly<Record<Alarm["type"], string>> = {
  nospace:
    "NOSPACE alarm: the cluster refuses writes. Delete keys and compact; or free disk space; or raise --quota-backend-bytes, or " +
    "NODE_OPTIONS=--max-old-space-size and the container's memory if the keys need more. Then disarm the alarm, if it remains. " +
    "If old values have filled the database, set --auto-compaction-under-pressure=true on every member",
  corrupt:
    "CORRUPT alarm: the cluster refuses writes, because the data of this member differs from that of the others (member 0: compare them with " +
    "keelson endpoint hashkv --cluster). Replace the member, then disarm the alarm",
};

/** Returns a function that logs the changes since its last call. */
export function alarmLog(replica: ReplicaView, { quotaBytes, memory }: MemberConfig, log: EventLog): () => void {
  let known: readonly Alarm[] = replica.alarms();
  return () => {
    const alarms = replica.alarms();
    const raised = alarms.filter((alarm) => !includes(known, alarm));
    for (const alarm of raised) {
      const { sizeBytes, memoryBytes } = replica.watchable.store;
      const space = { sizeBytes, quotaBytes, memoryBytes, memoryBytesMax: memory.storeBytes };
      const member = idText(alarm.memberId);
      log.warn(alarm.type === "nospace" ? { member, ...space } : { member }, TEXTS[alarm.type]);
    }
    const disarmed = known.filter((alarm) => !includes(alarms, alarm));
    for (const { memberId, type } of disarmed)
      log.info({ member: idText(memberId) }, `${type.toUpperCase()} alarm disarmed`);
    known = alarms;
  };
}

function includes(alarms: readonly Alarm[], { memberId, type }: Alarm): boolean {
  return alarms.some((alarm) => alarm.memberId === memberId && alarm.type === type);
}
