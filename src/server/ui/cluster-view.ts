// Collects the cluster status for the web UI: this member's own status, and the reports of the other members. Reports
// are fetched over the peer ports, so they use peer authentication instead of client authentication.

import { randomUUID } from "node:crypto";
import * as z from "zod";
import { monotonicMs, peerAddressOf } from "../../db/adapters/index.ts";
import type { Principal } from "../../db/auth/index.ts";
import type { ReplicatedMember } from "../../db/member/index.ts";
import { idText } from "../../db/member/index.ts";
import type { ReplicaView } from "../../db/replica/index.ts";
import type { ServerConfig } from "../config/server-config.ts";
import { type PeerAccess, requestPeer } from "../peers/index.ts";
import { processHost } from "../process-host.ts";
import type { Activity } from "./activity.ts";
import { type RecordedMember, traceOf } from "./cluster-trace.ts";
import { lastSamples, mergeActivity, secondsMissing } from "./known-seconds.ts";
import { EXPIRING_PATH, LeaseView } from "./lease-view.ts";
import type { MemberRecording, Recorder } from "./recorder.ts";
import type { ClusterStatus, ListedMember, MemberReport, Rights } from "./status.ts";

/** The paths on the peer port. */
const REPORT_PATH = "/figures";
const RECORDING_PATH = "/recording";

/** If the last report is recent, a request waits only this long for the next one. */
const ANSWER_MS_MAX = 300;
/** A member that hasn't responded for this long is shown as down. */
const DOWN_AFTER_MS = 900;

export interface ViewParts {
  readonly config: Pick<ServerConfig, "ui" | "jsonGateway">;
  readonly member: ReplicatedMember;
  readonly replica: ReplicaView;
  readonly activity: Activity;
  readonly recorder: Recorder;
  /** The version of Keelson. */
  readonly version: string;
  readonly access: PeerAccess;
}

/** The cached report of another member. */
interface CachedReport {
  figures?: MemberReport;
  answeredAt?: number;
  polling?: { readonly since: number; readonly done: Promise<void> } | undefined;
  hasFailed?: boolean;
  /** When the last poll ended, with or without a report. */
  settledAt?: number;
}

export class ClusterView {
  readonly #leases: LeaseView;
  readonly #parts: ViewParts;
  readonly #runId = randomUUID();
  readonly #reportCache = new Map<bigint, CachedReport>();
  /** The trace in progress. */
  #trace: Promise<string> | undefined;

  constructor(parts: ViewParts) {
    this.#parts = parts;
    this.#leases = new LeaseView({ ...parts, askLeader: (path) => this.#askLeader(path) });
  }

  /** Undefined if the JSON gateway is disabled, in which case the web UI must not show keys. */
  get leases(): LeaseView | undefined {
    return this.#parts.config.jsonGateway ? this.#leases : undefined;
  }

  rightsOf(principal: Principal | undefined): Rights {
    const { auth } = this.#parts.member;
    if (auth.refusalUnlessRoot(principal) === undefined) return { isRoot: true, read: [], write: [] };
    const user = typeof principal === "object" ? auth.user(principal.name) : undefined;
    const grants = user && auth.grantsOf(user);
    return { isRoot: false, read: grants?.read.spans ?? [], write: grants?.write.spans ?? [] };
  }

  /** Handles another member's request on the peer port. Returns undefined for unknown paths. */
  answer({ pathname, searchParams }: URL): Promise<string> | string | undefined {
    if (pathname === EXPIRING_PATH)
      return this.#leases.expiring(searchParams.get("user") ?? undefined).then((ids) => JSON.stringify(ids));
    if (pathname === REPORT_PATH) return JSON.stringify(this.ownReport(Number(searchParams.get("seconds")) || 0));
    return pathname === RECORDING_PATH ? JSON.stringify(this.#parts.recorder.recording()) : undefined;
  }

  /** Returns this member's report, including the activity of the last `seconds` seconds. */
  ownReport(seconds: number): MemberReport {
    const { member, replica, activity } = this.#parts;
    const { store } = member.watchable;
    const { dbSize, quotaBytes } = member.status();
    activity.observe(replica);
    const roleChange = activity.roleChanges.at(-1);
    if (roleChange === undefined) throw new Error("Activity.observe did not record a role");
    return {
      now: monotonicMs(),
      run: this.#runId,
      standing: roleChange,
      commitIndex: replica.commitIndex,
      appliedIndex: replica.appliedIndex,
      lastIndex: replica.lastIndex,
      revision: store.revision,
      compactRevision: store.compactRevision,
      keys: store.liveKeys,
      databaseBytes: dbSize,
      quotaBytes,
      alarms: member.alarms.list().map(({ type }) => type),
      seconds: activity.seconds(seconds),
      standings: activity.roleChanges,
      links: activity.links,
    };
  }

  /** The status of all members. A member that doesn't respond quickly is shown with its last report. */
  async clusterStatus(seconds: number): Promise<ClusterStatus> {
    const { member, config } = this.#parts;
    const members = member.cluster.members();
    const others = members.filter(({ id }) => id !== member.memberId);
    await Promise.all(others.map(({ id, peerUrls }) => this.#poll(id, peerUrls)));
    const own = { isUp: true, figures: this.ownReport(seconds), ageMs: 0 };
    const listed = members.map(({ id, name, clientUrls, peerUrls, isLearner }): ListedMember => {
      const answer = id === member.memberId ? own : this.#statusOf(id, seconds);
      return { id: idText(id), name, clientUrls, peerUrls, isLearner, ...answer };
    });
    return {
      self: idText(member.memberId),
      isWritable: config.ui === "write",
      hasGateway: config.jsonGateway,
      members: listed.toSorted(byName),
    };
  }

  /** The last 30 s of all members that respond, as a trace. It is expensive, so concurrent requests share one. */
  trace(): Promise<string> {
    this.#trace ??= this.#makeTrace().finally(() => {
      this.#trace = undefined;
    });
    return this.#trace;
  }

  async #makeTrace(): Promise<string> {
    const { member, replica, recorder, version } = this.#parts;
    const started = member.cluster.members().filter(({ name }) => name !== "");
    const recorded = await Promise.all(
      started.map(async ({ id, name, peerUrls }): Promise<RecordedMember> => {
        const askedAt = monotonicMs();
        const recording = id === member.memberId ? recorder.recording() : await this.#fetchRecording(peerUrls);
        // Assumes that the response took half of the round trip.
        const offset = recording === undefined ? 0 : (askedAt + monotonicMs()) / 2 - recording.now;
        const { isUp, figures } = this.#statusOf(id, 0);
        const isUnrecorded = recording === undefined && figures === undefined && isUp;
        return { id: idText(id), name, recording, isUnrecorded, offset: id === member.memberId ? 0 : offset };
      }),
    );
    const inOrder = recorded.toSorted(byName);
    // An entry that isn't applied yet may follow one that turns authentication on.
    const keysUpTo = !member.auth.isEnabled && member.auth.users.length === 0 ? replica.appliedIndex : 0;
    const log = { entryAt: (index: number) => replica.entryAt(index), keysUpTo };
    return processHost.scheduler.runTimeSliced(
      traceOf(inOrder, { now: monotonicMs(), date: Date.now(), version, log }),
    );
  }

  async #fetchRecording(peerUrls: readonly string[]): Promise<MemberRecording | undefined> {
    const text = await this.#requestFromPeer(peerUrls, RECORDING_PATH);
    const answer = text === undefined ? undefined : tryParseJson(text);
    return recordingSchema.safeParse(answer).success ? (answer as MemberRecording) : undefined;
  }

  #statusOf(id: bigint, seconds: number): Pick<ListedMember, "isUp" | "figures" | "ageMs"> {
    const { figures, answeredAt, polling, hasFailed = false } = this.#cacheEntry(id);
    const now = monotonicMs();
    const isUnresponsive = polling !== undefined && now - polling.since > DOWN_AFTER_MS;
    // A member that cannot be polled may still be connected, through the connections that it has opened.
    if (figures === undefined) return { isUp: this.#parts.activity.isConnected(idText(id)) };
    const report = { ...figures, seconds: lastSamples(figures.seconds, seconds) };
    return { isUp: !hasFailed && !isUnresponsive, figures: report, ageMs: answeredAt && now - answeredAt };
  }

  #cacheEntry(id: bigint): CachedReport {
    const cached = this.#reportCache.get(id) ?? {};
    this.#reportCache.set(id, cached);
    return cached;
  }

  /** Polls a member, and waits a limited time for its report. At most one poll per member is in flight. */
  async #poll(id: bigint, peerUrls: readonly string[]): Promise<void> {
    const cached = this.#cacheEntry(id);
    const now = monotonicMs();
    const isRecent = now - (cached.settledAt ?? Number.NEGATIVE_INFINITY) < 2 * DOWN_AFTER_MS;
    cached.polling ??= { since: now, done: this.#fetchReport(cached, peerUrls) };
    const { promise: timeout, resolve } = Promise.withResolvers<void>();
    const timer = setTimeout(resolve, isRecent ? ANSWER_MS_MAX : DOWN_AFTER_MS + 1);
    await Promise.race([timeout, cached.polling.done]);
    clearTimeout(timer);
  }

  async #fetchReport(cached: CachedReport, peerUrls: readonly string[]): Promise<void> {
    const missing = secondsMissing(cached.answeredAt && monotonicMs() - cached.answeredAt);
    const report = await this.#requestReport(peerUrls, missing);
    cached.polling = undefined;
    cached.hasFailed = report === undefined;
    cached.settledAt = monotonicMs();
    if (report === undefined) return;
    cached.figures = mergeActivity(report, cached.figures);
    cached.answeredAt = monotonicMs();
  }

  async #requestReport(peerUrls: readonly string[], seconds: number): Promise<MemberReport | undefined> {
    const text = await this.#requestFromPeer(peerUrls, `${REPORT_PATH}?seconds=${seconds}`);
    const answer = text === undefined ? undefined : tryParseJson(text);
    return reportSchema.safeParse(answer).success ? (answer as MemberReport) : undefined;
  }

  async #askLeader(path: string): Promise<unknown> {
    const { member } = this.#parts;
    const leader = member.cluster.members().find(({ id }) => id === member.leader);
    const text = await this.#requestFromPeer(leader?.peerUrls ?? [], path);
    return text === undefined ? undefined : tryParseJson(text);
  }

  /** Tries a member's peer URLs in order, and returns the first response. */
  async #requestFromPeer(peerUrls: readonly string[], path: string): Promise<string | undefined> {
    for (const url of peerUrls) {
      const address = peerAddressOf(url);
      const text = address && (await requestPeer(address, path, this.#parts.access));
      if (text !== undefined) return text;
    }
    return undefined;
  }
}

/** Checked only loosely: reports come from members, and the page shows their fields as text. */
const reportSchema = z.looseObject({
  now: z.number(),
  run: z.string(),
  standing: z.looseObject({ term: z.number() }),
  seconds: z.array(z.looseObject({ at: z.number() })),
});

/** Sorts names naturally (m2 before m10). Unnamed members have not started yet, and come last. */
function byName({ name: a }: { readonly name: string }, { name: b }: { readonly name: string }): number {
  return Number(a === "") - Number(b === "") || a.localeCompare(b, "en", { numeric: true });
}

const recordingSchema = z.object({
  now: z.number(),
  begin: z.number(),
  notes: z.array(
    z.tuple([z.enum(["state", "send", "deliver", "call"]), z.number()]).rest(z.union([z.string(), z.number()])),
  ),
});

/** Parses JSON, and returns undefined if the text is invalid. */
function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
