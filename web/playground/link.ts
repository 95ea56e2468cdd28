// Links to a moment of a run: seed, size, the visitor's acts and the time. Short links are readable; long ones are
// compressed.
import type { Scenario } from "../../src/lab/simulator/index.ts";
import { plantedBugNamed } from "./bugs/planted-bugs.ts";
import { lessons, type Progress } from "./lessons/index.ts";
import { DEFAULT_PLAN, membersOf, type Plan, planKey, SIZES } from "./plan.ts";
import { formatAction, namedMembers, parseAction } from "./user-actions.ts";

/** The run and the time that a link opens. */
export interface LinkTarget {
  readonly plan: Plan;
  /** Virtual ms. */
  readonly at: number;
  /** The visitor's position in a lesson. */
  readonly progress?: Progress | undefined;
}

/** A parsed link. */
export interface ParsedLink extends LinkTarget {
  /** The version of Keelson that made it. */
  readonly version: string | undefined;
  /** The parts that were ignored, or that name a member that does not exist, verbatim. */
  readonly unrecognized: readonly string[];
}

/** Longer lists of acts are compressed. */
const READABLE_MAX = 1000;
/** A lesson's link with any of these describes a run that the visitor has changed. */
const RUN_FIELDS = ["seed", "members", "writer", "bug", "do", "z"];

/** Formats the URL's fragment: "#seed=112&at=3010&do=crash:a1@1060,...". */
export async function formatLink({ plan, at, progress }: LinkTarget, version: string): Promise<string> {
  const moment = `at=${Math.round(at * 1000) / 1000}`;
  const inLesson = progress === undefined ? [] : progressFields(progress);
  // The lesson name identifies an unmodified run, so the link needs no seed, actions or version.
  if (progress !== undefined && planKey(plan) === planKey(progress.lesson.plan))
    return `#${[...inLesson, moment].join("&")}`;
  const { seed, size, acts, hasWriter, opened, bug, disabledBug } = plan;
  const actionsText = acts.map(formatAction).join(",");
  const isReadable = opened === undefined && actionsText.length <= READABLE_MAX;
  const fields = [
    `seed=${encodeURIComponent(seed)}`,
    // An opened file specifies its own number of members.
    ...(size === DEFAULT_PLAN.size || opened !== undefined ? [] : [`members=${size}`]),
    ...(hasWriter === true ? ["writer=1"] : []),
    ...(bug === undefined ? [] : [`bug=${encodeURIComponent(bug)}`]),
    ...(disabledBug === undefined ? [] : [`without=${disabledBug}`]),
    moment,
    ...(isReadable && actionsText !== "" ? [`do=${actionsText}`] : []),
    ...(isReadable ? [] : [`z=${await compressed(JSON.stringify({ done: actionsText, opened }))}`]),
    ...inLesson,
    `v=${version}`,
  ];
  return `#${fields.join("&")}`;
}

/**
 * Parses the URL's fragment; an empty one means a first visit. Never throws: unrecognized parts are returned in
 * `unrecognized`.
 */
export async function readLink(hash: string): Promise<ParsedLink> {
  const parts = hash
    .replace(/^#/, "")
    .split("&")
    .filter((part) => part !== "")
    .map((part) => ({ part, name: part.replace(/=.*/s, ""), value: part.replace(/^[^=]*=?/, "") }));
  const fields = new Map(parts.map(({ name, value }) => [name, value]));
  const packed = await parseCompressedField(fields.get("z"));
  const { done = fields.get("do") ?? "", opened } = packed ?? {};
  const actions = done
    .split(",")
    .filter((text) => text !== "")
    .map((text) => ({ text, act: parseAction(text) ?? parseAction(decoded(text)) }));
  const time = Number(fields.get("at") ?? 0);
  const at = Number.isFinite(time) && time > 0 ? time : 0;
  const requestedSize = SIZES.find((known) => `${known}` === fields.get("members")) ?? DEFAULT_PLAN.size;
  const bug = plantedBugNamed(fields.get("bug"))?.name;
  const disabledBug = plantedBugNamed(fields.get("without"))?.name;
  const progress = parseProgress(fields);
  const isLessonRun = progress !== undefined && !RUN_FIELDS.some((field) => fields.has(field));
  const plan: Plan = isLessonRun
    ? progress.lesson.plan
    : {
        seed: decoded(fields.get("seed") ?? DEFAULT_PLAN.seed),
        size: opened?.settings.voters.length ?? requestedSize,
        acts: actions.flatMap(({ act }) => act ?? []),
        ...((fields.size === 0 || fields.get("writer") === "1") && { hasWriter: true }),
        ...(opened && { opened }),
        ...(bug && { bug }),
        ...(disabledBug && { disabledBug }),
      };
  // A part that is not listed here had no influence on the result.
  const used = [
    ...["seed", "v"].map((name) => `${name}=${fields.get(name)}`),
    `members=${plan.size}`,
    `writer=${plan.hasWriter === true ? 1 : 0}`,
    `do=${done}`,
    ...(time === at ? [`at=${fields.get("at")}`] : []),
    ...(bug === undefined ? [] : [`bug=${bug}`]),
    ...(disabledBug === undefined ? [] : [`without=${disabledBug}`]),
    ...(packed === undefined ? [] : [`z=${fields.get("z")}`]),
    ...(progress === undefined ? [] : progressFields(progress)),
  ];
  const members = membersOf(plan);
  const unrecognized = [
    ...parts.filter(({ part }) => !used.includes(part)).map(({ part, name }) => (name === "z" ? name : part)),
    ...actions
      .filter(({ act }) => act === undefined || namedMembers(act).some((member) => !members.includes(member)))
      .map(({ text }) => text),
  ];
  return { plan, at, progress, version: fields.get("v"), unrecognized };
}

/** Questions and answers count from 1, as on the screen. */
function progressFields({ lesson, question, answer }: Progress): readonly string[] {
  return [
    `lesson=${lesson.name}`,
    `question=${question + 1}`,
    ...(answer === undefined ? [] : [`answer=${answer + 1}`]),
  ];
}

function parseProgress(fields: ReadonlyMap<string, string>): Progress | undefined {
  /** The index of the list item that a field selects by its number. */
  const indexIn = (list: readonly unknown[] | undefined, field: string): number | undefined =>
    list?.map((_, index) => index).find((index) => `${index + 1}` === fields.get(field));
  const lesson = lessons.find(({ name }) => name === fields.get("lesson"));
  if (lesson === undefined) return undefined;
  const question = indexIn(lesson.questions, "question") ?? 0;
  return { lesson, question, answer: indexIn(lesson.questions[question]?.answers, "answer") };
}

/** Returns undefined if the field is absent or invalid. */
async function parseCompressedField(
  text: string | undefined,
): Promise<{ readonly done?: string; readonly opened?: Scenario } | undefined> {
  if (text === undefined) return undefined;
  try {
    const { done, opened } = JSON.parse(await decompressed(text));
    const isScenario =
      opened === undefined || [opened.settings.nodes, opened.settings.voters, opened.decisions].every(Array.isArray);
    return (done === undefined || typeof done === "string") && isScenario ? { done, opened } : undefined;
  } catch {
    return undefined;
  }
}

/** Some programs escape more characters than necessary when they forward a link. */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

async function compressed(text: string): Promise<string> {
  const stream = new Blob([text]).stream().pipeThrough(new CompressionStream("deflate-raw"));
  const bytes = new Uint8Array(await new Response(stream).arrayBuffer());
  const binary = Array.from(bytes, (byte) => String.fromCharCode(byte)).join("");
  return btoa(binary).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

async function decompressed(text: string): Promise<string> {
  const binary = atob(text.replaceAll("-", "+").replaceAll("_", "/"));
  const bytes = Uint8Array.from(binary, (character) => character.charCodeAt(0));
  return new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("deflate-raw"))).text();
}
