// The actions on offer: a few suggestions for the displayed time, and all actions on a member, a link or a message.
import type { Recording } from "../../src/lab/explain/index.ts";
import { isCut } from "../../src/lab/explain/index.ts";
import { WRITER_KEY_COUNT } from "./plan.ts";
import { wipeRefusalText } from "./rejected-actions.ts";
import { candidateOf, isUp, type MessageChip, type Moment } from "./stage/moment.ts";
import {
  addedMembers,
  formatList,
  isAboutSameMessage,
  isDown,
  justAfter,
  type UserAction,
  type Verb,
} from "./user-actions.ts";

/** An action, shown as a button. */
export interface Suggestion {
  readonly label: string;
  readonly acts: readonly UserAction[];
  /** Why the action is unavailable. If set, clicking the button shows this text instead of running the action. */
  readonly refusal?: string;
}

/** The selected element of the stage. */
export type Selection =
  | { readonly kind: "member"; readonly member: string }
  | { readonly kind: "link"; readonly from: string; readonly to: string }
  | { readonly kind: "message"; readonly id: number }
  | { readonly kind: "entry"; readonly member: string; readonly index: number };

const SAMPLE_VALUES = [
  "fig",
  "kiwi",
  "plum",
  "lime",
  "pear",
  "date",
  "quince",
  "melon",
  "peach",
  "grape",
  "lemon",
  "mango",
];
const SUGGESTIONS_MAX = 5;
const DELAY_MS = 300;

/** Returns a factory for acts that follow the displayed events. */
function actFactoryAt({ at }: Moment): (verb: Verb, ...args: readonly string[]) => UserAction {
  return (verb, ...args) => ({ verb, args, at: justAfter(at) });
}

/** The member that a client would send its request to. */
export function memberToAsk(moment: Moment): string {
  return moment.leader ?? moment.members.find((member) => isUp(moment, member)) ?? "a1";
}

/** Four or five actions that suit the current state. */
export function suggestionsFor(
  moment: Moment,
  {
    recording,
    chips,
    acts,
  }: { readonly recording: Recording; readonly chips: readonly MessageChip[]; readonly acts: readonly UserAction[] },
): readonly Suggestion[] {
  const { view, members, voters, leader, cutOff } = moment;
  const act = actFactoryAt(moment);
  const down = members.filter(
    (member) => view.replicas[member]?.status === "dead" && isCrashedByUser(member, moment, acts),
  );
  const paused = members.filter((member) => view.replicas[member]?.status === "paused");
  const suggestions: Suggestion[] = [...suggestReplacement(moment, acts)];
  const leaderOrCandidate = leader ?? candidateOf(moment);
  if (leaderOrCandidate !== undefined)
    suggestions.push({ label: `Crash ${leaderOrCandidate}`, acts: [act("crash", leaderOrCandidate)] });
  const first = voters.find((voter) => isUp(moment, voter));
  if (leaderOrCandidate === undefined && first !== undefined) {
    suggestions.push({ label: `Let ${first} ask for votes`, acts: [act("campaign", first)] });
  }
  const message = chips.find(({ form, isLost }) => !isLost && (form === "entry" || form === "vote"));
  if (view.partition !== undefined) suggestions.push({ label: "Heal the network", acts: [act("heal", "all")] });
  else if (leaderOrCandidate !== undefined) {
    const group = minorityWith(leaderOrCandidate, voters);
    suggestions.push({ label: `Cut off ${formatList(group)}`, acts: [act("cut", group.join("+"))] });
  }
  if (message !== undefined) suggestions.push(suggestDrop(moment, recording, message));
  for (const member of down) suggestions.push({ label: `Restart ${member}`, acts: [act("restart", member)] });
  for (const member of paused) suggestions.push({ label: `Wake ${member}`, acts: [act("resume", member)] });
  if (leader !== undefined) suggestions.push({ label: "Write a value", acts: [putOfFreshValue(moment, acts)] });
  const other = voters.find((voter) => voter !== leaderOrCandidate && isUp(moment, voter) && !cutOff.has(voter));
  if (other !== undefined)
    suggestions.push({ label: `Crash ${other}${down.length > 0 ? " as well" : ""}`, acts: [act("crash", other)] });
  return suggestions.slice(0, SUGGESTIONS_MAX);
}

/**
 * Suggests the next step in replacing a member that lost its disk. Such a member has lost its votes and its log, so it
 * must not rejoin: it is removed, and a new member is added as a learner and promoted.
 */
function suggestReplacement(moment: Moment, acts: readonly UserAction[]): readonly Suggestion[] {
  const { view, members, voters, leader } = moment;
  if (leader === undefined || isBareCore(moment)) return [];
  const act = actFactoryAt(moment);
  const lost = members.filter((member) => hasLostDisk(moment, member));
  const learners = view.replicas[leader]?.membership?.learners ?? [];
  const toRemove = lost.find((member) => voters.includes(member) || learners.includes(member));
  if (toRemove !== undefined) return [{ label: `Remove ${toRemove}`, acts: [act("remove", leader, toRemove)] }];
  const [learner] = learners;
  if (learner !== undefined) return [{ label: `Promote ${learner}`, acts: [act("promote", leader, learner)] }];
  if (lost.length <= addedMembers(acts).length) return [];
  const next = nextName(moment);
  return [{ label: `Add ${next} in place of ${lost.at(-1)}`, acts: [act("add", leader, next)] }];
}

function nextName({ members }: Moment): string {
  return `a${Math.max(...members.map((member) => Number(member.slice(1)))) + 1}`;
}

function hasLostDisk({ readings, at }: Moment, member: string): boolean {
  return readings.latestAt(member, at)?.isDiskLost === true;
}

function suggestWipe(member: string, moment: Moment): Suggestion {
  const left = moment.voters.filter((voter) => voter !== member && !hasLostDisk(moment, voter));
  const isFatal = left.length * 2 <= moment.voters.length;
  const acts = [actFactoryAt(moment)("wipe", member)];
  return { label: "Erase its disk", acts, ...(isFatal && { refusal: wipeRefusalText(member) }) };
}

/** A put of a value that wasn't written before. */
function putOfFreshValue(moment: Moment, acts: readonly UserAction[]): UserAction {
  const written = acts.filter(({ verb }) => verb === "put").length;
  const word = SAMPLE_VALUES[written % SAMPLE_VALUES.length] ?? "";
  const round = Math.floor(written / SAMPLE_VALUES.length);
  const value = round === 0 ? word : `${word}${round + 1}`;
  return actFactoryAt(moment)("put", memberToAsk(moment), `k${WRITER_KEY_COUNT + (written % 3)}`, value);
}

/** The key and value that the visitor wrote last. */
function lastWrite(acts: readonly UserAction[]): { readonly key: string; readonly value: string | undefined } {
  const args = acts.findLast(({ verb }) => verb === "put" || verb === "swap")?.args;
  return { key: args?.[1] ?? "k0", value: args?.at(-1) };
}

/** All actions on a member. */
export function memberActions(member: string, moment: Moment, acts: readonly UserAction[]): readonly Suggestion[] {
  const { view, members, leader, cutOff } = moment;
  if (hasLostDisk(moment, member)) return suggestReplacement(moment, acts);
  const act = actFactoryAt(moment);
  const status = view.replicas[member]?.status;
  const others = members.filter((other) => other !== member);
  const hasCutLink = others.some(
    (other) => isCut(view.partition, member, other) || isCut(view.partition, other, member),
  );
  const links = others.map((other) => `${member}-${other}`);
  const contact = leader ?? memberToAsk(moment);
  const suggestions: Suggestion[] = [];
  if (status === "dead") {
    if (isCrashedByUser(member, moment, acts))
      suggestions.push({ label: `Restart ${member}`, acts: [act("restart", member)] });
  } else {
    suggestions.push({ label: `Crash ${member}`, acts: [act("crash", member)] });
    suggestions.push({ label: "Restart", acts: [act("restart", member)] });
    suggestions.push(
      status === "paused"
        ? { label: "Wake", acts: [act("resume", member)] }
        : { label: "Pause", acts: [act("pause", member)] },
    );
  }
  suggestions.push(
    hasCutLink || cutOff.has(member)
      ? { label: "Heal its links", acts: links.map((link) => act("heal", link)) }
      : { label: "Cut off", acts: [act("cut", member)] },
  );
  suggestions.push(suggestWipe(member, moment));
  if (status !== "up") return suggestions;
  if (member !== leader) {
    suggestions.push({ label: "Ask for votes", acts: [act("campaign", member)] });
    if (leader !== undefined) suggestions.push({ label: "Make it the leader", acts: [act("lead", leader, member)] });
  }
  const { key } = lastWrite(acts);
  suggestions.push({ label: `Read ${key}`, acts: [act("get", member, key)] });
  if (isBareCore(moment)) return suggestions;
  suggestions.push({ label: "Watch", acts: [act("watch", member)] });
  if (view.replicas[contact]?.membership?.learners?.includes(member) === true) {
    suggestions.push({ label: "Promote", acts: [act("promote", contact, member)] });
  }
  suggestions.push({ label: "Remove", acts: [act("remove", contact, member)] });
  return suggestions;
}

/** All actions on the link between two members. */
export function linkActions(
  { from, to }: { readonly from: string; readonly to: string },
  moment: Moment,
): readonly Suggestion[] {
  const act = actFactoryAt(moment);
  const { partition } = moment.view;
  const [isForwardCut, isBackwardCut] = [isCut(partition, from, to), isCut(partition, to, from)];
  const both = `${from}-${to}`;
  return [
    ...(isForwardCut || isBackwardCut ? [{ label: "Heal it", acts: [act("heal", both)] }] : []),
    ...(isForwardCut && isBackwardCut ? [] : [{ label: "Cut it", acts: [act("cut", both)] }]),
    ...(isForwardCut ? [] : [{ label: `Cut ${from} → ${to} only`, acts: [act("cut", `${from}>${to}`)] }]),
    ...(isBackwardCut ? [] : [{ label: `Cut ${to} → ${from} only`, acts: [act("cut", `${to}>${from}`)] }]),
  ];
}

/** All actions on a message in flight. */
export function messageActions(
  chip: MessageChip,
  {
    moment,
    recording,
    acts,
  }: { readonly moment: Moment; readonly recording: Recording; readonly acts: readonly UserAction[] },
): readonly Suggestion[] {
  const drop = suggestDrop(moment, recording, chip);
  const [dropAction] = drop.acts;
  if (dropAction === undefined || chip.isLost) return [];
  // The argument of a delay is the message's whole time in flight.
  const earlier = acts.findLast((act) => isAboutSameMessage(act, dropAction));
  const flightMs = Math.round(Number(earlier?.args[1] ?? chip.flightMs)) + DELAY_MS;
  const delayAction: UserAction = { ...dropAction, verb: "delay", args: [...dropAction.args, `${flightMs}`] };
  return [drop, { label: `Delay it by ${DELAY_MS} ms`, acts: [delayAction] }];
}

/** All actions on the whole cluster. */
export function clusterActions(moment: Moment, acts: readonly UserAction[]): readonly Suggestion[] {
  const { leader } = moment;
  const act = actFactoryAt(moment);
  const contact = memberToAsk(moment);
  const { key, value } = lastWrite(acts);
  const lease = 1 + Math.max(0, ...acts.flatMap(({ verb, args }) => (verb === "lease" ? [Number(args[1])] : [])));
  const added = nextName(moment);
  const next = putOfFreshValue(moment, acts).args.at(-1) ?? "";
  const basicActions = [
    { label: `Read ${key}`, acts: [act("get", contact, key)] },
    ...(value === undefined
      ? []
      : [{ label: `Swap ${key}: ${value} → ${next}`, acts: [act("swap", contact, key, value, next)] }]),
    ...(moment.view.partition === undefined ? [] : [{ label: "Heal the network", acts: [act("heal", "all")] }]),
  ];
  if (isBareCore(moment)) return basicActions;
  return [
    ...basicActions,
    { label: "Watch all keys", acts: [act("watch", contact)] },
    { label: "Take a lease of 2 s", acts: [act("lease", contact, `${lease}`, "2")] },
    ...(lease === 1
      ? []
      : [
          { label: `Take a lock with lease ${lease - 1}`, acts: [act("lock", contact, "lock", `${lease - 1}`)] },
          { label: `Renew lease ${lease - 1}`, acts: [act("renew", contact, `${lease - 1}`)] },
        ]),
    ...(leader === undefined ? [] : [{ label: `Add ${added}`, acts: [act("add", leader, added)] }]),
  ];
}

/** An opened file may run the bare Raft core, which has no watches, leases or member API. */
function isBareCore({ members }: Moment): boolean {
  return members[0]?.startsWith("n") === true;
}

/** A message is identified by its sequence number on its link, which is the same when the run is repeated. */
function suggestDrop(moment: Moment, recording: Recording, { id, from, to, text }: MessageChip): Suggestion {
  const row = recording.messages.rowOf(id) ?? 0;
  const sent = recording.messages.sent.values[row] ?? 0;
  let n = 0;
  for (let number = 1; number <= sent; number++) {
    const event = recording.event(number);
    if (event.type === "send" && event.from === from && event.to === to) n++;
  }
  const what = text === "yes" || text === "no" ? `the response of ${from}` : `the message to ${to}`;
  const { at } = recording.event(Math.max(1, sent));
  // The act is dated at the send, because the run diverges from there.
  return { label: `Drop ${what}`, acts: [{ verb: "drop", args: [`${from}>${to}*${n}`], at: Math.min(at, moment.at) }] };
}

function minorityWith(member: string, voters: readonly string[]): readonly string[] {
  const size = Math.max(1, Math.floor((voters.length - 1) / 2));
  const others = voters.filter((voter) => voter !== member);
  return [member, ...others.slice(0, size - 1)].toSorted();
}

/** Whether an act keeps the member down at the displayed time. Only such a crash can be ended by another act. */
function isCrashedByUser(member: string, moment: Moment, acts: readonly UserAction[]): boolean {
  const past = acts.filter(({ at }) => at <= moment.at);
  return isDown(past, member) && !hasLostDisk(moment, member);
}
