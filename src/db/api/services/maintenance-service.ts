// etcdserverpb.Maintenance: status, alarms, hashes, snapshots, and transferring leadership.

import type { MessageInitShape } from "@bufbuild/protobuf";
import type { Alarm, AlarmType } from "../../../base/index.ts";
import { RpcError } from "../../../protocol/etcd/index.ts";
import {
  type AlarmMemberSchema,
  AlarmType as AlarmNumber,
  type AlarmRequest,
  AlarmRequest_AlarmAction,
  Maintenance,
} from "../../../protocol/etcd/proto/index.ts";
import { requireAuth } from "../access/authorization.ts";
import type { ApiHost } from "../host.ts";
import type { Member } from "../member.ts";
import { Semaphore } from "../semaphore.ts";
import { type BoundMethod, bind, type Call } from "../service.ts";
import { ETCD_VERSION, STORAGE_VERSION } from "../versions.ts";
import { headerOf } from "./headers.ts";
import { readStore } from "./read-store.ts";
import { unwrapResult } from "./refusals.ts";
import { streamSnapshot } from "./snapshot-stream.ts";

const { GET, ACTIVATE, DEACTIVATE } = AlarmRequest_AlarmAction;

/** The limit on concurrent snapshot streams. Each buffers whole values and pins old storage engine pages. */
const CONCURRENT_SNAPSHOTS_MAX = 4;

/** With this header, a follower forwards MoveLeader to the leader. */
const FORWARD_HEADER = "keelson-forward";

export function maintenanceService(member: Member, host: ApiHost): readonly BoundMethod[] {
  const snapshots = new Semaphore({ permits: CONCURRENT_SNAPSHOTS_MAX });
  return bind(Maintenance, {
    async alarm(request, call) {
      const alarms = await handleAlarmRequest(member, request, call);
      return { header: headerOf(member), alarms: alarms.map(alarmMessage) };
    },
    status: () => statusMessage(member),
    async defragment() {
      await member.maintenance.defragment();
      return {};
    },
    async hash(_request, call) {
      const deferred = unwrapResult(await readStore(member, host.scheduler, (store) => store.hashing(), call));
      await member.compacted();
      requireAuth(member, call, "root of this member");
      if (deferred.hash === undefined)
        throw new RpcError(
          "unavailable",
          "the member stopped or installed a snapshot while hashing; retry the request",
        );
      return { header: headerOf(member, deferred.revision), hash: deferred.hash };
    },
    async hashKV({ revision }, call) {
      const hashed = await readStore(member, host.scheduler, (store) => store.hashKv(Number(revision)), call);
      requireAuth(member, call, "root of this member");
      const { hash, compactRevision, hashRevision } = unwrapResult(hashed);
      return {
        header: headerOf(member),
        hash,
        compactRevision: BigInt(compactRevision),
        hashRevision: BigInt(hashRevision),
      };
    },
    snapshot: (_request, responses, call) =>
      snapshots.runUnlessCancelled(call, () => streamSnapshot(member, host, { responses, call })),
    async moveLeader({ targetID }, call) {
      // etcd's clients look for the leader themselves. The web UI can call only the member that serves it.
      if (member.leader !== member.memberId && call.metadata(FORWARD_HEADER) === undefined) {
        throw new RpcError("failed-precondition", "etcdserver: not leader");
      }
      // The call bypasses the log, and this member may not have applied `auth enable` yet.
      if (member.leader !== 0n) await member.linearize();
      requireAuth(member, call, "root");
      await member.cluster.moveLeader(targetID);
      return {};
    },
    downgrade() {
      throw new RpcError("unimplemented", "downgrades are not supported");
    },
  });
}

function statusMessage(member: Member) {
  const status = member.status();
  const errors = member.leader === 0n ? ["etcdserver: no leader"] : [];
  const { outage } = member.availability;
  if (outage?.reason !== undefined) errors.push(`etcdserver: ${outage.reason}`);
  return {
    header: headerOf(member),
    version: ETCD_VERSION,
    dbSize: BigInt(status.dbSize),
    leader: member.leader,
    raftIndex: BigInt(status.raftIndex),
    raftTerm: BigInt(member.raftTerm),
    raftAppliedIndex: BigInt(status.raftAppliedIndex),
    errors: [...errors, ...member.alarms.list().map(alarmText)],
    dbSizeInUse: BigInt(status.dbSizeInUse),
    isLearner: member.isLearner,
    storageVersion: STORAGE_VERSION,
    dbSizeQuota: BigInt(status.quotaBytes),
    downgradeInfo: { enabled: false },
  };
}

/** Lists, activates or deactivates alarms, and returns the affected ones, like etcd's alarm store. */
async function handleAlarmRequest(
  member: Member,
  { action, memberID, alarm: number }: AlarmRequest,
  call: Call,
): Promise<readonly Alarm[]> {
  const type = alarmTypeOf(number);
  if (action === GET) {
    await member.linearize();
    requireAuth(member, call, "user or certificate");
    return member.alarms.list().filter((raised) => type === undefined || raised.type === type);
  }
  if (action === DEACTIVATE && type === undefined) return [];
  if ((action !== ACTIVATE && action !== DEACTIVATE) || type === undefined) {
    throw new RpcError("invalid-argument", "etcdserver: invalid alarm request");
  }
  const targetAlarm = { memberId: memberID, type };
  if (action === ACTIVATE) {
    await member.alarms.activate(targetAlarm, call.principal);
    return [targetAlarm];
  }
  const wasRaised = member.alarms.list().some((raised) => raised.memberId === memberID && raised.type === type);
  await member.alarms.deactivate(targetAlarm, call.principal);
  return wasRaised ? [targetAlarm] : [];
}

/** Converts a protobuf alarm type. Returns undefined for NONE, which matches all types. */
function alarmTypeOf(number: number): AlarmType | undefined {
  if (number === AlarmNumber.NONE) return undefined;
  if (number === AlarmNumber.NOSPACE) return "nospace";
  if (number === AlarmNumber.CORRUPT) return "corrupt";
  throw new RpcError("invalid-argument", "etcdserver: invalid alarm request");
}

function alarmMessage({ memberId, type }: Alarm): MessageInitShape<typeof AlarmMemberSchema> {
  return { memberID: memberId, alarm: type === "nospace" ? AlarmNumber.NOSPACE : AlarmNumber.CORRUPT };
}

/** Formats an alarm as etcd does: without zero fields, and with a trailing space. */
function alarmText({ memberId, type }: Alarm): string {
  return `${memberId === 0n ? "" : `memberID:${memberId} `}alarm:${type.toUpperCase()} `;
}
