// The table of members: role, log, disk latency and database size.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { ListedMember } from "../../../src/server/ui/status.ts";
import { MemberLabel } from "../../shared/member-label.tsx";
import type { ClusterState } from "../cluster-state.ts";
import { findLeader, lagOf } from "../headline.ts";
import type { MemberCalls } from "../member-calls.ts";
import { ago, count, short, size } from "../numbers.ts";
import { lanesOf } from "./lanes.ts";
import { MemberActions } from "./member-actions.tsx";

const SPARK_SECONDS = 60;
const DOWN = "dead" as const;

interface MembersProps {
  readonly calls: MemberCalls;
  readonly state: ClusterState;
  readonly now: number;
  readonly mayChange: boolean;
}

export function Members({ calls, state, now, mayChange }: MembersProps): JSX.Element {
  const { members } = state;
  const [selectedId, setSelectedId] = useState<string>();
  const leader = findLeader(members);
  const lanes = lanesOf(state, now);
  const lastSeen = ({ id }: ListedMember): string => {
    const at = lanes.get(id)?.findLast(({ role }) => role !== DOWN)?.to;
    return at === undefined ? "" : `Last connected ${ago(now - at)}.`;
  };
  const chosen = members.find(({ id }) => id === selectedId);
  return (
    <>
      <div class="members">
        <table>
          <thead>
            <tr>
              <th scope="col">Member</th>
              <th scope="col">Log</th>
              <th scope="col">Disk sync</th>
              <th scope="col">Database</th>
              <th scope="col" class="address">
                <span class="for-readers">Address</span>
              </th>
            </tr>
          </thead>
          <tbody>
            {members.map((member) => (
              <tr key={member.id}>
                <th scope="row">
                  {mayChange && members.length > 1 ? (
                    <button
                      type="button"
                      class="act"
                      title={`Change ${member.name || "the new member"}`}
                      onClick={() => setSelectedId(member.id)}
                    >
                      <Label member={member} isOutdated={state.isOutdated} />
                    </button>
                  ) : (
                    <Label member={member} isOutdated={state.isOutdated} />
                  )}
                </th>
                {member.isUp && member.figures !== undefined && !state.isOutdated ? (
                  <StatusCells member={member} leader={leader} state={state} />
                ) : (
                  <td colSpan={4} class="silent">
                    {state.isOutdated
                      ? `Its current state is unknown. ${lastSeen(member)}`
                      : noReportText(member, lastSeen(member))}
                  </td>
                )}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {chosen !== undefined && (
        <MemberActions calls={calls} state={state} member={chosen} close={() => setSelectedId(undefined)} />
      )}
    </>
  );
}

function Label({ member, isOutdated }: { readonly member: ListedMember; readonly isOutdated: boolean }): JSX.Element {
  const { name, isUp, figures, isLearner } = member;
  if (name === "")
    return (
      <div class="member" data-colour="0">
        <div>
          <div class="name">new member</div>
          <div class="part">not started</div>
        </div>
      </div>
    );
  if (!isUp)
    return (
      <div class="no-answer">
        <MemberLabel name={name} role={DOWN} term={undefined} />
      </div>
    );
  const standing = isOutdated ? undefined : figures?.standing;
  const role = isLearner ? "learner" : standing?.role;
  return <MemberLabel name={name} role={role} term={standing?.term} />;
}

function StatusCells({
  member: { id, figures, clientUrls },
  leader,
  state,
}: {
  readonly member: ListedMember;
  readonly leader: ListedMember | undefined;
  readonly state: ClusterState;
}): JSX.Element {
  const lag = lagOf(figures, leader);
  const progress = lag > 50 ? `${count(lag)} behind` : "up to date";
  const syncs = (state.runsOf(id).at(-1)?.seconds ?? []).slice(-SPARK_SECONDS).map(({ syncMs }) => syncMs);
  const last = syncs.findLast((ms) => ms !== undefined);
  return (
    <>
      <td>
        {count(figures?.appliedIndex ?? 0)}
        <div class="quiet">{leader === undefined ? "no leader" : leader.figures && progress}</div>
      </td>
      <td>
        <div class="sync">
          <Sparkline values={syncs} />
          <span>{last === undefined ? <span class="quiet">idle</span> : `${short(last)} ms`}</span>
        </div>
      </td>
      <td>{size(figures?.databaseBytes ?? 0)}</td>
      <td class="address quiet" title={clientUrls[0]}>
        {firstAddress(clientUrls)}
      </td>
    </>
  );
}

function firstAddress(urls: readonly string[]): string {
  return (urls[0] ?? "").replace(/^https?:\/\//, "");
}

function noReportText({ name, isUp, clientUrls, peerUrls }: ListedMember, lastSeen: string): string {
  if (isUp) return "This member is up, but its version does not report details.";
  const address = firstAddress(clientUrls) || firstAddress(peerUrls);
  if (name === "") return `This member was added but has not started yet. Its address is ${address}.`;
  return `${lastSeen} Expected at ${address}. The member catches up automatically when it reconnects.`;
}

/** A sparkline of the last minute's sync latencies. Seconds without a sync are drawn as zero. */
function Sparkline({ values }: { readonly values: readonly (number | undefined)[] }): JSX.Element {
  const peak = Math.max(5, ...values.map((value = 0) => value));
  const first = SPARK_SECONDS - values.length;
  const points = values.map((value = 0, index) => {
    const x = ((first + index) / (SPARK_SECONDS - 1)) * 68;
    return `${x.toFixed(1)},${(21 - (value / peak) * 20).toFixed(1)}`;
  });
  return (
    <svg class="spark" width="68" height="22" viewBox="0 0 68 22" aria-hidden="true">
      <polyline points={points.join(" ")} />
    </svg>
  );
}
