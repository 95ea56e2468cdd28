// Gets that returned a wrong value, and the reason for each.
import type { Answer, Operation } from "../operations.ts";
import { isAppend, mayCarry } from "../peer-messages.ts";
import type { Recording } from "../recording.ts";
import { count, seconds } from "../words.ts";
import { doubleVote, minorityLeader, noStepDown, outdatedLeader, twoLeaders } from "./elections.ts";
import { type Finding, mostCommon } from "./finding.ts";
import { cutMoment, inTerm, leaderAt, messagesBetween, type Reign, reignMoment } from "./leadership.ts";
import {
  type Answered,
  answered,
  canHave,
  earlyAnswers,
  isUnconfirmed,
  markOf,
  possibleConfirmers,
  putMoment,
} from "./replication.ts";

export interface WrongGet {
  readonly get: Answered;
  /** The put whose value was expected. */
  readonly put: Answered | undefined;
  /** The put whose value it returned. */
  readonly source: Operation | undefined;
}

/** Each costs a pass over the messages, and this many show the pattern. */
const EXAMINED_MAX = 40;

/** The gets that the runner rejected, and those that returned a value that was overwritten before they began. */
export function wrongGetsOf(recording: Recording): readonly WrongGet[] {
  const rejected = new Set(
    recording.violations.flatMap(({ event, violation }) => (violation.rule === "correct answers" ? [event - 1] : [])),
  );
  const puts = Map.groupBy(
    recording.operations.all.filter(({ invoked }) => invoked.name === "put"),
    ({ invoked }) => invoked.key,
  );
  return answered(recording, "get").flatMap((get) => {
    const ofKey = puts.get(get.invoked.key) ?? [];
    const isRejected = rejected.has(get.returnedEvent ?? 0);
    const put = ofKey
      .filter((each): each is Answered => (each.ok?.event ?? Infinity) < (isRejected ? get.ok.event : get.event))
      .toSorted((one, other) => one.ok.event - other.ok.event)
      .at(-1);
    const source = ofKey.find(({ invoked }) => invoked.value === get.returned?.value);
    const isStale = put !== undefined && (source === undefined || (source.ok?.event ?? Infinity) < put.event);
    return isRejected || isStale ? [{ get, put, source }] : [];
  });
}

/** One finding for each kind of reason, the most frequent first. */
export function explainWrongGets(recording: Recording, reigns: readonly Reign[]): readonly Finding[] {
  const wrong = wrongGetsOf(recording).slice(0, EXAMINED_MAX);
  let rest = wrong.map((each) => new WrongGetReason(recording, reigns, each).finding());
  const findings: Finding[] = [];
  for (
    let same = mostCommon(rest, ({ kind }) => kind);
    same[0] !== undefined;
    same = mostCommon(rest, ({ kind }) => kind)
  ) {
    const first = same.find(({ evidence }) => evidence === undefined) ?? same[0];
    findings.push(first);
    rest = rest.filter(({ kind }) => kind !== first.kind);
  }
  return findings;
}

type Reason = Omit<Finding, "title"> & { readonly title?: string };

class WrongGetReason {
  readonly #recording: Recording;
  readonly #reigns: readonly Reign[];
  readonly #wrong: WrongGet;
  /** The replica that answered, and its last reign until then. */
  readonly #replica: string;
  readonly #reign: Reign | undefined;

  constructor(recording: Recording, reigns: readonly Reign[], wrong: WrongGet) {
    this.#recording = recording;
    this.#reigns = reigns.filter(({ event, campaign, leader }) => {
      // A new leader may answer a get before it sends its first append.
      const { ok } = wrong.get;
      return (leader === ok.from && leader === ok.leader ? (campaign?.event ?? event) : event) < ok.event;
    });
    this.#wrong = wrong;
    this.#replica = wrong.get.ok.from;
    this.#reign = this.#reigns.findLast(({ leader }) => leader === this.#replica);
  }

  finding(): Finding {
    const { get, put, source } = this.#wrong;
    const value = get.returned?.value;
    const isNewer =
      source !== undefined &&
      (put === undefined || (source.ok?.event ?? Infinity) > get.ok.event || lastSent(source) > lastSent(put));
    const what = source
      ? `the value of the put ${markOf(source)}`
      : value === ""
        ? "an empty value"
        : "a value that no put of that key had";
    const text = `${this.#replica} answered the get ${markOf(get)} at ${seconds(get.ok.at)} with ${what}.`;
    const expected =
      put && ` The last acknowledged put of that key was ${markOf(put)}, by ${put.ok.from} at ${seconds(put.ok.at)}.`;
    const isStale = !isNewer && put !== undefined && (source !== undefined || value === "");
    const reason = isNewer ? this.#newer(source) : isStale ? this.#stale(put) : STRANGE_VALUE;
    const {
      title = `${this.#replica} returned ${isStale ? (source ? "an old value" : "no value for a key that was written") : "an unexpected value"}`,
    } = reason;
    const isBroken = !reason.steps.some((step) => step?.isBroken);
    return {
      ...reason,
      title,
      proof: `${text}${expected ?? ""} ${reason.proof}${isStale ? this.#laterReads(put) : ""}`
        .trim()
        .replace("  ", " "),
      steps: [put && putMoment(put), ...reason.steps, { event: get.ok.event, name: "Wrong value", text, isBroken }],
    };
  }

  /** The value is that of a put that was sent later, or not acknowledged yet. */
  #newer(source: Operation): Reason {
    const { get, put } = this.#wrong;
    const sent = {
      event: lastSent(source),
      name: "Put",
      text: `A client sent the put ${markOf(source)} to ${source.attempts.at(-1)?.to}.`,
    };
    if (source.ok !== undefined && source.ok.event < get.ok.event && put !== undefined) {
      return {
        kind: "answers-out-of-order",
        proof: `The put ${markOf(source)} was sent later than that one, but acknowledged earlier. The course expects the value that was acknowledged last.`,
        steps: [putMoment({ ...source, ok: source.ok })],
        evidence: "The store has the value that was sent last.",
      };
    }
    const bypassed = this.#leaderWithout(source);
    const isResent =
      bypassed &&
      messagesBetween(this.#recording, bypassed.event, Infinity).some(
        ({ puts, from, term = 0 }) => from === this.#replica && term > (bypassed.term ?? 0) && puts.includes(source),
      );
    if (bypassed !== undefined) {
      return {
        kind: isResent ? "no-truncation" : "apply-before-commit",
        proof: `The put ${markOf(source)} had not reached ${bypassed.leader}, which led${inTerm(bypassed)} and acknowledged other puts.`,
        steps: [sent, reignMoment(bypassed)],
        evidence: isResent
          ? `${this.#replica} still sent that put in a later term.`
          : "That put cannot have been committed, and it is in the store.",
        candidates: [isResent ? "apply-before-commit" : "no-truncation", "vote-without-log-check"],
      };
    }
    if (isUnconfirmed(this.#recording, source, get.ok)) {
      const confirmers = count(possibleConfirmers(this.#recording, source, get.ok).length, "replica");
      const steps = [cutMoment(this.#recording, this.#replica, get.ok.at), sent];
      const proof = `At that time, ${this.#replica} can have known of at most ${confirmers} with the put ${markOf(source)}.`;
      return {
        kind: "apply-before-commit",
        title: `${this.#replica} returned a value that it did not know to be committed`,
        proof,
        steps,
      };
    }
    const proof = `The put ${markOf(source)} ${source.ok ? `was acknowledged only at ${seconds(source.ok.at)}` : "was never acknowledged"}. Raft allows such an answer if the put is committed, but the course does not.`;
    const isInherited = source.attempts.at(-1)?.to !== this.#replica || (this.#reign?.event ?? 0) > lastSent(source);
    return isInherited
      ? {
          kind: "unacknowledged-put",
          proof,
          steps: [sent, this.#reign && reignMoment(this.#reign)],
          evidence: `The put went to an earlier leader, and a majority can have stored it.`,
          candidates: ["apply-before-commit"],
        }
      : {
          kind: "apply-before-commit",
          proof,
          steps: [sent],
          evidence: "The same leader took the put, and would acknowledge it on commit.",
          candidates: ["commit-stalled"],
        };
  }

  /** The value had been overwritten by `put`. */
  #stale(put: Answered): Reason {
    const [recording, replica, reign] = [this.#recording, this.#replica, this.#reign];
    const { get } = this.#wrong;
    if (isFollowerRead(recording, get)) {
      return {
        kind: "read-at-follower",
        proof: `${replica} was not acting as the leader, and asked no other replica during the get.`,
        steps: [],
      };
    }
    const writer = this.#reigns.findLast(({ leader, event }) => leader === put.ok.from && event < put.ok.event);
    const since = this.#reigns.filter((each) => each === writer || each === reign || each.event > put.event);
    const election =
      minorityLeader(recording, since) ?? (twoLeaders(since) && (doubleVote(recording) ?? twoLeaders(since)));
    if (election !== undefined) return election;
    const stubborn = noStepDown(
      recording,
      this.#reigns,
      since.filter(({ term = 0 }) => term >= (reign?.term ?? 0)),
    );
    if (stubborn !== undefined) return stubborn;
    if (isUnconfirmed(recording, put, put.ok)) return earlyAnswers(recording, put) ?? UNKNOWN;
    if (reign === undefined || writer === undefined) return UNKNOWN;
    if (writer.leader !== replica && (writer.term ?? writer.event) > (reign.term ?? reign.event)) {
      const isUnasked = isUnconfirmed(recording, get, get.ok);
      return {
        kind: "read-at-deposed-leader",
        proof: `${replica} had led${inTerm(reign)}, and ${writer.leader} had replaced it${inTerm(writer)}.${isUnasked ? ` No majority answered ${replica} during the get.` : ""}`,
        steps: [cutMoment(recording, replica, get.ok.at), reignMoment(writer)],
        ...(!isUnasked && {
          evidence: "A majority was in a later term, and would have refused it.",
          candidates: ["no-step-down"],
        }),
      };
    }
    const restart = recording.lifeEvents.findLast(
      ({ type, event }) => type === "restart" && event > put.ok.event && event < get.ok.event,
    );
    const outdated = outdatedLeader(recording, since, [put]);
    if (
      restart !== undefined &&
      (outdated !== undefined ||
        recording.lifeEvents.some(
          (each) => each.type === "restart" && each.replica === replica && each.event > put.ok.event,
        )) &&
      this.#returnedAgain(put) === undefined
    ) {
      return {
        kind: "state-lost-in-restart",
        proof: `${restart.replica} was restarted in between, at ${seconds(restart.at)}.`,
        steps: [{ event: restart.event, name: "Restart", text: `${restart.replica} was restarted.` }],
        evidence: "The value is missing since a restart.",
        candidates: ["vote-without-log-check", "entries-not-applied"],
      };
    }
    if (outdated !== undefined) return outdated;
    if (writer !== reign) return recording.peers.some(isAppend) ? this.#missedByNewLeader(put, reign) : UNKNOWN;
    return {
      kind: "wrong-store",
      proof: `${replica} led${inTerm(reign)} at both times.`,
      steps: [],
      evidence: "The leader itself acknowledged the put.",
      candidates: ["answer-before-commit"],
    };
  }

  /** The put can have reached the new leader, so it may be in its log and not in its store. */
  #missedByNewLeader(put: Answered, reign: Reign): Reason {
    const [recording, replica] = [this.#recording, this.#replica];
    const { get } = this.#wrong;
    const received = messagesBetween(recording, put.event, reign.event).filter(
      (one) => one.to === replica && one.arrived < reign.event && isAppend(one),
    );
    const carrier = received.find(({ puts }) => puts.includes(put));
    const reached = carrier && `The put ${markOf(put)} had reached ${replica} at ${seconds(carrier.arrivedAt)}.`;
    const hasCommitted = answered(recording, "put").some(
      (each) => each.ok.from === replica && lastSent(each) > reign.event && each.ok.event < get.ok.event,
    );
    const facts = {
      proof:
        `${reached ?? ""} ${replica} was the new leader${inTerm(reign)}${hasCommitted ? "" : ", and had acknowledged no new put yet"}.`.trim(),
      steps: [carrier && { event: carrier.arrived, name: "Received", text: reached ?? "" }, reignMoment(reign)],
    };
    const conflict = recording.operations.all.find(
      (each) =>
        each.invoked.name === "put" &&
        each.event < put.ok.event &&
        (each.ok?.event ?? Infinity) > reign.event &&
        received.length > 0 &&
        canHave(recording, each, { replica, event: put.ok.event }) &&
        each.attempts.at(-1)?.to !== put.ok.from &&
        each.attempts.at(-1)?.answers[0]?.type !== "redirect" &&
        messagesBetween(recording, each.event, put.ok.event).some(
          ({ puts, from, to, arrived }) =>
            puts.includes(each) && (from === replica || (to === replica && arrived < Infinity)),
        ) &&
        !canHave(recording, each, { replica: put.ok.from, event: put.ok.event }),
    );
    // Appends that follow the acknowledgement tell a follower that the put is committed. Some replicas ignore that in heartbeats.
    const later = received.filter(({ event }) => event > put.ok.event);
    const wasTold =
      later.filter((one) => one.puts.some(({ event }) => event > put.ok.event) || one.isOpaque).length > 1 ||
      later.length > 5;
    const isBack = this.#returnedAgain(put) !== undefined;
    if (!hasCommitted && !wasTold) {
      const evidence = `A follower learns of a commit from later appends, and ${replica} had received ${later.length} since the acknowledgement.`;
      return { ...facts, kind: "read-before-commit-in-term", evidence, candidates: ["entries-not-applied"] };
    }
    if (conflict !== undefined && !isBack) {
      const evidence = `${replica} had the put ${markOf(conflict)}, which ${put.ok.from} lacked, so their logs conflicted.`;
      return {
        ...facts,
        kind: "no-truncation",
        evidence,
        candidates: ["entries-not-applied", "vote-without-log-check"],
      };
    }
    const refusal = messagesBetween(recording, put.event, reign.event).findLast(
      ({ from, kind, isYes, request }) =>
        from === replica && kind === "append" && isYes !== undefined && request !== undefined && mayCarry(request, put),
    );
    if (refusal?.isYes === false && !isBack) {
      const evidence = `${replica} had refused the last append that can have carried the put, and was elected anyway.`;
      return {
        ...facts,
        kind: "vote-without-log-check",
        evidence,
        candidates: ["commit-quorum", "entries-not-applied"],
      };
    }
    const evidence = hasCommitted
      ? `${replica} had committed a put of its own term, which commits all earlier entries.`
      : `${replica} had received ${later.length} appends since the acknowledgement, so it could know of the commit.`;
    return {
      ...facts,
      kind: "entries-not-applied",
      evidence,
      candidates: [hasCommitted ? "no-truncation" : "read-before-commit-in-term", "vote-without-log-check"],
    };
  }

  /** A later leader that acknowledged puts before the get, and that `put` cannot have reached by then. */
  #leaderWithout(put: Operation): Reign | undefined {
    const { get } = this.#wrong;
    const term =
      this.#recording.inferredLane(put.attempts.at(-1)?.to ?? "").at(put.attempts.at(-1)?.at ?? 0)?.term ?? Infinity;
    const acknowledgements = answered(this.#recording, "put").filter(
      ({ ok }) => ok.event > put.event && ok.event < get.ok.event,
    );
    return this.#reigns.find((reign) => {
      const { leader, from, to } = reign;
      const ok = acknowledgements.find(({ ok }) => ok.from === leader && ok.at >= from && ok.at < to)?.ok;
      const isBetween = (reign.term ?? 0) > term && (reign.term ?? 0) < (this.#reign?.term ?? 0);
      return isBetween && ok !== undefined && !canHave(this.#recording, put, { replica: leader, event: ok.event });
    });
  }

  /** The first later get or probe that returned the value of `put`. */
  #returnedAgain({ invoked: { key, value } }: Answered): string | undefined {
    const after = this.#wrong.get.ok.event;
    const get = answered(this.#recording, "get").find(
      ({ ok, returned }) => ok.event > after && returned?.value === value,
    );
    if (get !== undefined) return `${get.ok.from} returned it at ${seconds(get.ok.at)}`;
    const probe = this.#recording.probes.find((each) => each.key === key && each.value === value);
    return probe && `${probe.replica} returned it to a probe after the run`;
  }

  #laterReads(put: Answered): string {
    const again = this.#returnedAgain(put);
    if (again !== undefined) return ` The expected value was not lost: ${again}.`;
    const probe = this.#recording.probes.find(
      ({ key, outcome, acknowledged }) =>
        key === put.invoked.key && outcome === "ok" && acknowledged === put.invoked.value,
    );
    return probe === undefined
      ? ""
      : ` A probe after the run did not get the expected value from ${probe.replica} either.`;
  }
}

const UNKNOWN: Reason = {
  kind: "unknown",
  proof: "",
  steps: [],
  candidates: ["read-before-commit-in-term", "vote-without-log-check", "entries-not-applied"],
};
const STRANGE_VALUE: Reason = { kind: "wrong-store", proof: "", steps: [] };

function lastSent({ attempts, event }: Operation): number {
  return attempts.at(-1)?.event ?? event;
}

/** The first get that was right only by luck: a follower answered it, or a leader whose successor had acknowledged a put. */
export function unsafeGet(recording: Recording): Finding | undefined {
  const puts = answered(recording, "put");
  const termOf = ({ from, at }: Answer): number | undefined => recording.inferredLane(from).at(at)?.term;
  for (const get of answered(recording, "get")) {
    const { from, at, event } = get.ok;
    const put = puts.findLast(({ ok }) => ok.event < get.event);
    const isDeposed =
      put !== undefined &&
      (termOf(put.ok) ?? 0) > (termOf(get.ok) ?? Infinity) &&
      recording.inferredLane(from).at(at)?.role === "leader" &&
      isUnconfirmed(recording, get, get.ok);
    if (!isDeposed && !isFollowerRead(recording, get)) continue;
    const state = isDeposed
      ? `after ${put.ok.from} had acknowledged a put in a later term`
      : "while it was not acting as the leader";
    const text = `${from} answered the get ${markOf(get)} at ${seconds(at)}, ${state}.`;
    return {
      kind: isDeposed ? "read-at-deposed-leader" : "read-at-follower",
      title: `${from} answered a get without asking a majority`,
      proof: `${text} Such an answer can be out of date.`,
      steps: [cutMoment(recording, from, at), { event, name: "Unsafe get", text, isBroken: true }],
    };
  }
  return undefined;
}

/** Whether a replica that was following another answered a get without asking any other. */
function isFollowerRead(recording: Recording, get: Answered): boolean {
  const { from, at, leader } = get.ok;
  const role = recording.inferredLane(from).at(at)?.role;
  const isFollower =
    leader === from
      ? role === "follower" && leaderAt(recording, at) !== undefined
      : role !== "leader" && recording.peers.some(({ from, fields }) => fields.get("leader") === from);
  const asked = messagesBetween(recording, get.event, get.ok.event).some(
    (one) => one.from === from && !one.isAnswer && one.kind !== "vote",
  );
  return isFollower && !asked;
}
