// The user's actions on the simulated cluster (faults and requests), and their conversion to link text, descriptions
// and simulator decisions.
import type { Action, Decision, MemberRequest } from "../../src/lab/simulator/index.ts";

/** One user action, such as crashing a1 at 1060 ms. In a link, this is written as `crash:a1@1060`. */
export interface UserAction {
  readonly verb: Verb;
  /** The arguments; ARGUMENT_PATTERNS lists them for each verb. */
  readonly args: readonly string[];
  /** Virtual time in milliseconds. */
  readonly at: number;
}

/** The duration of a fault that the visitor never ends. */
const A_DAY_MS = 86_400_000;
/** The downtime of a running member that is restarted. */
const RESTART_MS = 100;

/** Members are named a1, a2 and so on, or n1, n2 and so on in scenarios that run only the Raft core. */
const MEMBER = /^[an]\d{1,2}$/;
const LINK = /^[an]\d{1,2}[->][an]\d{1,2}$/;
const GROUP = /^([an]\d{1,2}(\+[an]\d{1,2})*|[an]\d{1,2}[->][an]\d{1,2})$/;
/** Identifies the nth message on a link, as in `a1>a2*3`. Either end may be a client. */
const MESSAGE = /^[anc]\d{1,2}>[anc]\d{1,2}\*\d{1,9}$/;
const KEY = /^k\d{1,9}$/;
const NAME = /^(?!k\d+$).{1,200}$/s;
const VALUE = /^.{0,1000}$/s;
const NUMBER = /^\d{1,9}$/;

/** The arguments of each verb, in order. */
const ARGUMENT_PATTERNS = {
  crash: [MEMBER],
  restart: [MEMBER],
  pause: [MEMBER],
  resume: [MEMBER],
  wipe: [MEMBER],
  campaign: [MEMBER],
  /** `a1+a2` isolates these members from the rest, `a1-a2` cuts their link, and `a1>a2` cuts it in one direction. */
  cut: [GROUP],
  heal: [/^(all|[an]\d{1,2}[->][an]\d{1,2})$/],
  drop: [MESSAGE],
  delay: [MESSAGE, NUMBER],
  put: [MEMBER, KEY, VALUE],
  get: [MEMBER, KEY],
  /** Puts the key if it has the expected value. */
  swap: [MEMBER, KEY, VALUE, VALUE],
  watch: [MEMBER],
  /** The lease's TTL is in seconds. */
  lease: [MEMBER, NUMBER, NUMBER],
  renew: [MEMBER, NUMBER],
  revoke: [MEMBER, NUMBER],
  /** Takes a lock for the holder of a lease, if it is free. */
  lock: [MEMBER, NAME, NUMBER],
  /** Writes a key if the lock still has the revision with which this holder got it. */
  fenced: [MEMBER, NAME, NUMBER, NAME, VALUE],
  /** The first member receives the request. */
  add: [MEMBER, MEMBER],
  promote: [MEMBER, MEMBER],
  remove: [MEMBER, MEMBER],
  lead: [MEMBER, MEMBER],
} as const satisfies Record<string, readonly RegExp[]>;

export type Verb = keyof typeof ARGUMENT_PATTERNS;

function isVerb(verb: string): verb is Verb {
  return Object.hasOwn(ARGUMENT_PATTERNS, verb);
}

/**
 * The time of an act that follows everything displayed at `ms`. The simulator performs an act before the other events
 * of the same time, so the act is dated one microsecond later, which is the resolution of traces and links.
 */
export function justAfter(ms: number): number {
  return (Math.round(ms * 1000) + 1) / 1000;
}

/** Formats an act for a link. */
export function formatAction({ verb, args, at }: UserAction): string {
  // These characters are readable and safe in a URL's fragment.
  const encodeArgument = (arg: string) => encodeURIComponent(arg).replaceAll("%2B", "+").replaceAll("%3E", ">");
  return `${[verb, ...args.map(encodeArgument)].join(":")}@${at}`;
}

/** Parses the output of `formatAction`. Returns undefined if the text is invalid. */
export function parseAction(text: string): UserAction | undefined {
  const [, what = "", time = ""] = /^(.*)@(\d{1,8}(?:\.\d{1,3})?)$/s.exec(text) ?? [];
  const [verb = "", ...encoded] = what.split(":");
  if (!isVerb(verb)) return undefined;
  const args = encoded.map(decoded);
  const shape: readonly RegExp[] = ARGUMENT_PATTERNS[verb];
  const fits = args.length === shape.length && shape.every((pattern, at) => pattern.test(args[at] ?? "\n"));
  return fits ? { verb, args, at: Number(time) } : undefined;
}

/** Parses acts in the notation of links, separated by spaces. Throws if one is invalid. */
export function parseActions(text: string): readonly UserAction[] {
  return text.split(" ").map((each) => {
    const act = parseAction(each);
    if (act === undefined) throw new RangeError(`${each} is not a valid action`);
    return act;
  });
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** Describes an act for a label on the time axis, or for a branch's name. */
export function describeAction({ verb, args }: UserAction): string {
  const [one = "", two = "", three = "", four = "", five = ""] = args;
  switch (verb) {
    case "cut":
      return LINK.test(one)
        ? `cut ${one.replace(/[->]/, (sign) => (sign === ">" ? " → " : "–"))}`
        : `cut off ${formatList(one.split("+"))}`;
    case "heal":
      return one === "all" ? "heal" : `heal ${one.replace(/[->]/, "–")}`;
    case "drop":
      return `drop ${one.replace(/\*.*/, "").replace(">", " → ")}`;
    case "delay":
      return `delay ${one.replace(/\*.*/, "").replace(">", " → ")}`;
    case "put":
      return `put ${two}=${three}`;
    case "get":
      return `get ${two}`;
    case "swap":
      return `swap ${two} ${three} → ${four}`;
    case "watch":
      return `watch at ${one}`;
    case "wipe":
      return `erase ${one}'s disk`;
    case "campaign":
      return `${one} campaigns`;
    case "lease":
      return `lease ${two} for ${three} s`;
    case "renew":
    case "revoke":
      return `${verb} lease ${two}`;
    case "lock":
      return `lease ${three} locks ${two}`;
    case "fenced":
      return `lease ${three} writes ${four}=${five}`;
    case "lead":
      return `hand over to ${two}`;
    case "add":
    case "promote":
    case "remove":
      return `${verb} ${two}`;
    default:
      return `${verb} ${one}`;
  }
}

/** Joins names into an English list, such as "a1, a2 and a3". */
export function formatList(names: readonly string[]): string {
  return names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`;
}

/** The members that an act refers to. */
export function namedMembers({ verb, args }: UserAction): readonly string[] {
  const patterns: readonly RegExp[] = ARGUMENT_PATTERNS[verb];
  return args.filter((_, at) => at === 0 || patterns[at] === MEMBER).flatMap((arg) => arg.match(/\b[an]\d+/g) ?? []);
}

/** The members that the acts add to the initial ones. */
export function addedMembers(acts: readonly UserAction[]): readonly string[] {
  return [...new Set(acts.flatMap(({ verb, args }) => (verb === "add" ? args.slice(1) : [])))];
}

/** Whether an act reaches the simulator as a decision of its own. The others only end an earlier crash or pause. */
export function hasDecision(act: UserAction, acts: readonly UserAction[]): boolean {
  const {
    verb,
    args: [member = ""],
  } = act;
  const inOrder = inTimeOrder(acts);
  return verb !== "resume" && !(verb === "restart" && isDown(inOrder.slice(0, inOrder.indexOf(act)), member));
}

/** Sorts acts by time. Simultaneous acts keep their order. */
export function inTimeOrder(acts: readonly UserAction[]): readonly UserAction[] {
  return acts.toSorted((one, other) => one.at - other.at);
}

/** The simulator's decisions for the acts, in order of time. `members` includes those that are added later. */
export function decisionsOf(
  acts: readonly UserAction[],
  { members, clients }: { readonly members: readonly string[]; readonly clients: number },
): readonly Decision[] {
  const inOrder = inTimeOrder(acts);
  const cut = new Set<string>();
  let operationCount = 0;
  return inOrder.flatMap((act, index): readonly Decision[] => {
    const { verb, args, at } = act;
    const [node = "", two = "", three = "", four = "", five = ""] = args;
    const later = inOrder.slice(index + 1);
    /** The time until this member is brought back. */
    const until = (end: Verb) =>
      (later.find((other) => other.verb === end && other.args[0] === node)?.at ?? A_DAY_MS) - at;
    const request = (body: MemberRequest): Action[] => [{ type: "request", at, node, request: body }];
    const client = () => `c${(operationCount++ % clients) + 1}`;
    switch (verb) {
      case "crash":
        return [{ type: "crash", at, node, downMs: until("restart") }];
      case "restart":
        // For a member that is down, this only ends its crash.
        return hasDecision(act, acts) ? [{ type: "crash", at, node, downMs: RESTART_MS }] : [];
      case "pause":
        return [{ type: "pause", at, node, ms: until("resume") }];
      case "resume":
        return [];
      case "wipe":
      case "campaign":
        return [{ type: verb, at, node }];
      case "cut":
        for (const link of linksInCut(node, members)) cut.add(link);
        return [{ type: "partition", at, cut: [...cut] }];
      case "heal":
        if (node === "all") cut.clear();
        else for (const link of linksInCut(node, members)) cut.delete(link);
        return [{ type: "partition", at, cut: [...cut] }];
      case "drop":
      case "delay": {
        const [link = "", n = ""] = node.split("*");
        return [{ type: "message", link, n: Number(n), arrivesAfter: verb === "drop" ? [] : [Number(two)] }];
      }
      case "put":
      case "get":
      case "swap": {
        const key = Number(two.slice(1));
        const requests = {
          get: { kind: "get", key },
          put: { kind: "put", key, value: three },
          swap: { kind: "cas", key, expected: three, value: four },
        } as const;
        return [{ type: "operation", at, client: client(), node, request: requests[verb] }];
      }
      case "watch":
        return [{ type: "watch", at, watcher: "w1", node }];
      case "lease":
        return request({ kind: "lease-grant", lease: Number(two), ttlSeconds: Math.max(1, Number(three)) });
      case "renew":
        return request({ kind: "lease-keep-alive", lease: Number(two) });
      case "revoke":
        return request({ kind: "lease-revoke", lease: Number(two) });
      case "lock":
        return request({ kind: "lock", lock: two, lease: Number(three) });
      case "fenced":
        return request({ kind: "put-locked", lock: two, lease: Number(three), key: four, value: five });
      case "add":
        return request({ kind: "member-add", id: two, isLearner: true });
      case "promote":
      case "remove":
        return request({ kind: `member-${verb}`, id: two });
      case "lead":
        return [{ type: "transfer", at, node, target: two }];
      default:
        return unreachable(verb);
    }
  });
}

/** Whether these acts leave a member crashed. */
export function isDown(acts: readonly UserAction[], member: string): boolean {
  return crashesAndRestarts(inTimeOrder(acts), member).at(-1)?.verb === "crash";
}

/**
 * Adds an act. A restart replaces the later restart that ended the same crash, which would otherwise take the running
 * member down again. A drop or delay replaces the earlier ones of the same message.
 */
export function withAction(acts: readonly UserAction[], added: UserAction): readonly UserAction[] {
  const all = inTimeOrder([...acts.filter((act) => !isAboutSameMessage(act, added)), added]);
  if (added.verb !== "restart" || hasDecision(added, all)) return all;
  const [next] = crashesAndRestarts(all.slice(all.indexOf(added) + 1), added.args[0] ?? "");
  return next?.verb === "restart" ? all.filter((act) => act !== next) : all;
}

/** Whether both acts drop or delay the same message. The simulator carries out only the last such act. */
export function isAboutSameMessage(one: UserAction, other: UserAction): boolean {
  return MESSAGE.test(one.args[0] ?? "") && one.args[0] === other.args[0];
}

function crashesAndRestarts(acts: readonly UserAction[], member: string): readonly UserAction[] {
  return acts.filter(({ verb, args }) => (verb === "crash" || verb === "restart") && args[0] === member);
}

/** Returns the directed links, such as "a1>a2", that a cut affects. */
function linksInCut(what: string, members: readonly string[]): readonly string[] {
  if (what.includes(">")) return [what];
  if (what.includes("-")) {
    const [one, other] = what.split("-");
    return [`${one}>${other}`, `${other}>${one}`];
  }
  const group = what.split("+");
  const others = members.filter((member) => !group.includes(member));
  return group.flatMap((one) => others.flatMap((other) => [`${one}>${other}`, `${other}>${one}`]));
}

function unreachable(verb: never): never {
  throw new Error(`unknown action ${String(verb)}`);
}
