// Diagnosis rules for crashes, hangs, oversized messages and violations of the course's protocol.
import { ATTEMPTS_MAX } from "../recording/operations.ts";
import type { Recording } from "../recording/recording.ts";
import { listText, seconds } from "../text/words.ts";
import { canLoadExplain } from "./busy-machine.ts";
import { Exceptions, exceptionText } from "./exceptions.ts";
import { mostCommon, type RuleFinding, type StallFinding } from "./finding.ts";
import { isRunning } from "./leadership.ts";
import { stderrTail } from "./stderr-tail.ts";

const TOO_LONG = /message too long|EMSGSIZE|message too large/i;
const BAD_JSON = /JSON|unterminated string|unexpected end/i;

const BEFORE_HELLO_RULE = "message-before-hello";

/** Replicas should send nothing but their hello for this long. */
const QUIET_START_MS = 2000;

/** The smallest receive buffer in common use. */
const BUFFER_BYTES = 1024;

/** A replica is considered hung if it ignores this many messages, including a request, until the end of the run. */
const IGNORED_MIN = 20;
const SILENT_MS = 3000;

/** Returns one finding for each distinct exception or exit reason. */
export function crashes(recording: Recording): readonly RuleFinding[] {
  const exceptions = exceptionsOf(recording);
  const all = recording.lifecycleEvents.flatMap((change) => {
    const crash = recording.event(change.event);
    const exception = exceptions.near(change);
    return crash.type === "crash"
      ? [{ ...change, why: exception ? exceptionText(exception) : crash.detail, place: exception?.place }]
      : [];
  });
  return [...Map.groupBy(all, ({ place, why }) => place ?? why).values()].flatMap(([first, ...others]) => {
    if (first === undefined) return [];
    const { replica, at, event, why } = first;
    const text = `${replica} exited at ${seconds(at)}: ${why}.`;
    const also = others.length === 0 ? "" : ` So did ${listText(others.map((one) => one.replica))}.`;
    const received = recording.peers.filter(({ to, arrived }) => to === replica && arrived < event).slice(-IGNORED_MIN);
    const large = BAD_JSON.test(why) ? received.find(({ bytes }) => bytes > BUFFER_BYTES) : undefined;
    return {
      kind: large || TOO_LONG.test(why) ? "oversized-datagram" : "crash",
      title: `${replica} crashed`,
      proof: text + also,
      stderr: stderrTail(recording, first),
      steps: [{ event, name: "Crash", text, isBroken: true }],
      ...(large && { evidence: `It failed to parse JSON after a message of ${large.bytes} bytes had reached it.` }),
      replicas: [replica],
    };
  });
}

/** Finds a "message too long" error in the replicas' output. */
export function oversizedMessages(recording: Recording): StallFinding | undefined {
  const index = recording.events.findIndex((each) => each.type === "replica-output" && TOO_LONG.test(each.text));
  const printed = recording.events[index];
  if (printed?.type !== "replica-output") return undefined;
  const text = `${printed.replica} printed at ${seconds(printed.at)}: ${printed.text.trim()}`;
  const steps = [{ event: index + 1, name: "Too long", text, isBroken: true }];
  const [title, evidence] = [
    `${printed.replica} reported an oversized message`,
    "Sockets report this error when a datagram is too large.",
  ];
  return {
    kind: "oversized-datagram",
    title,
    proof: text,
    steps,
    evidence,
    explains: ({ last }) => last.to === printed.replica && last.at >= printed.at,
  };
}

/** Finds the first replica that kept running, but stopped sending messages for the rest of the run. */
export function silentReplica(recording: Recording): StallFinding | undefined {
  const { events, replicas, operations } = recording;
  const end = recording.endedAt;
  for (const replica of replicas.filter((id) => isRunning(recording, id, end))) {
    const last = events.findLastIndex((each) => each.type === "send" && each.from === replica) + 1;
    const ignored = events.slice(last).flatMap((each) => (each.type === "deliver" && each.to === replica ? each : []));
    const clientRequests = ignored.filter(({ from }) => !replicas.includes(from));
    const at = events[last - 1]?.at ?? 0;
    if (recording.lifecycleEvents.some((change) => change.replica === replica && change.event > last)) continue;
    // A recording may skip the answers in a redirect loop.
    if (operations.all.some(({ attempts }) => (attempts[ATTEMPTS_MAX - 1]?.at ?? 0) > at)) continue;
    const exception = exceptionsOf(recording).near({ replica, at });
    // A follower need not answer heartbeats, and it may hold requests while it hears no leader.
    const hasExcuse = !exception && (clientRequests.length === 0 || clientRequests.length === ignored.length);
    if (ignored.length < IGNORED_MIN || end - at < SILENT_MS || hasExcuse) continue;
    const text = `${replica} sent nothing after ${last ? seconds(at) : "its hello"}, although ${ignored.length} messages reached it.`;
    return {
      kind: "silent-replica",
      title: `${replica} kept running, but stopped sending messages`,
      proof: exception ? `${text} It had printed ${exceptionText(exception)}.` : text,
      steps: [{ event: Math.max(last, 1), name: "Last message", text, isBroken: true }],
      explains: ({ last: attempt }) => attempt.to === replica && attempt.at >= at,
      replicas: [replica],
    };
  }
  return undefined;
}

/**
 * Returns the first violation of each rule that the runner or a replica reported. Incorrect values and crashes are
 * diagnosed separately.
 */
export function protocolViolations(recording: Recording): readonly RuleFinding[] {
  const violations = recording.violations.filter(
    ({ event, violation }) =>
      !["died", "no-replica-left", "redirect-storm", BEFORE_HELLO_RULE].includes(violation.rule) &&
      !(violation.rule === "correct answers" && recording.event(event - 1).type === "client-return"),
  );
  return [...Map.groupBy(violations, ({ violation }) => violation.rule).values()].flatMap(([first]) => {
    if (first === undefined) return [];
    const { replica, rule, detail, at } = first.violation;
    const text = `At ${seconds(at)}, ${replica ?? "the run"}: ${detail}.`;
    const steps = [{ event: first.event, name: "Rule broken", text, isBroken: true }];
    return { kind: "protocol", title: `The rule “${rule}” was broken`, proof: text, steps };
  });
}

/** The first message to a replica that had not said hello. With --lenient, the runner records it as a warning. */
export function earlyMessage({ events }: Recording): RuleFinding | undefined {
  const index = events.findIndex(
    (each) =>
      (each.type === "violation" && each.rule === BEFORE_HELLO_RULE) ||
      (each.type === "annotation" && each.topic === BEFORE_HELLO_RULE),
  );
  const remark = events[index];
  if (remark?.type !== "violation" && remark?.type !== "annotation") return undefined;
  const text = `At ${seconds(remark.at)}, ${remark.replica}: ${remark.type === "violation" ? remark.detail : remark.text}.`;
  return {
    kind: "protocol",
    title: `The rule “${BEFORE_HELLO_RULE}” was broken`,
    proof: text,
    steps: [{ event: index + 1, name: "Rule broken", text, isBroken: true }],
    mayBeLoad: remark.at >= QUIET_START_MS,
    advice: "Say hello as soon as the replica starts, and send nothing else for 2 s, because others may start later.",
  };
}

/** Whether the run was stopped because it reached the message limit. */
export function isStorm({ events }: Recording): boolean {
  return events.some((event) => event.type === "annotation" && event.topic === "packet-storm");
}

/** Reports the most frequent type of message between replicas. */
export function messageCount(recording: Recording): RuleFinding | undefined {
  const { peers, endedAt } = recording;
  const commonest = mostCommon(peers, ({ type }) => type);
  const example = commonest[commonest.length >> 1];
  if (example === undefined) return undefined;
  const text = `${commonest.length} of them had the type “${example.type}”.`;
  const steps = [{ event: example.event, name: "Messages", text }];
  const title = `The replicas sent ${peers.length} messages to each other`;
  const mayBeLoad = canLoadExplain(recording, { from: 0, to: endedAt });
  // If log repair never succeeds, the replicas exchange appends and rejections in a tight loop.
  const isAppendStorm = isStorm(recording) && example.kind === "append";
  return {
    kind: "too-many-messages",
    title,
    proof: text,
    steps,
    mayBeLoad,
    candidates: isAppendStorm ? ["no-backtracking", "no-truncation"] : [],
    advice:
      example.kind === "vote"
        ? "Hold fewer elections; “keelson course steps stable-leader” tests for needless ones."
        : undefined,
  };
}

export function exceptionsOf(recording: Recording): Exceptions {
  const exceptions = new Exceptions();
  for (const event of recording.events) if (event.type === "replica-output") exceptions.observe(event);
  return exceptions;
}
