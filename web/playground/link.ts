// Links to a moment of a run: seed, size, the visitor's acts and the time. Short links are readable; long ones are
// compressed.
import type { Scenario } from "../../src/lab/simulator/index.ts";
import { plantedBugs } from "./bugs/planted-bugs.ts";
import { lessons, type Progress } from "./lessons/index.ts";
import { DEFAULT_PLAN, type Plan, planKey, SIZES } from "./plan.ts";
import { formatAction, parseAction } from "./user-actions.ts";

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
  /** The unrecognized parts, verbatim. */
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
  const { seed, size, acts, hasWriter, opened, bug } = plan;
  const actionsText = acts.map(formatAction).join(",");
  const isReadable = opened === undefined && actionsText.length <= READABLE_MAX;
  const fields = [
    `seed=${encodeURIComponent(seed)}`,
    // An opened file specifies its own number of members.
    ...(size === DEFAULT_PLAN.size || opened !== undefined ? [] : [`members=${size}`]),
    ...(hasWriter === true ? ["writer=1"] : []),
    ...(bug === undefined ? [] : [`bug=${encodeURIComponent(bug)}`]),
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
  const fields = new Map(
    hash
      .replace(/^#/, "")
      .split("&")
      .filter((field) => field !== "")
      .map((field) => [field.replace(/=.*/s, ""), field.replace(/^[^=]*=?/, "")] as const),
  );
  const unrecognized: string[] = [];
  const packed = await parseCompressedField(fields.get("z"), unrecognized);
  const acts = (packed.done ?? fields.get("do") ?? "").split(",").flatMap((text) => {
    if (text === "") return [];
    const act = parseAction(text) ?? parseAction(decoded(text));
    if (act === undefined) unrecognized.push(text);
    return act ?? [];
  });
  const at = Number(fields.get("at") ?? 0);
  const { opened } = packed;
  const requestedSize = SIZES.find((known) => `${known}` === fields.get("members")) ?? DEFAULT_PLAN.size;
  const size = opened?.settings.voters.length ?? requestedSize;
  const bug = plantedBugs.find(({ name }) => name === fields.get("bug"))?.name;
  const progress = parseProgress(fields, unrecognized);
  const isLessonRun = progress !== undefined && !RUN_FIELDS.some((field) => fields.has(field));
  return {
    plan: isLessonRun
      ? progress.lesson.plan
      : {
          seed: decoded(fields.get("seed") ?? DEFAULT_PLAN.seed),
          size,
          acts,
          ...((fields.size === 0 || fields.has("writer")) && { hasWriter: true }),
          ...(opened && { opened }),
          ...(bug && { bug }),
        },
    at: Number.isFinite(at) && at > 0 ? at : 0,
    progress,
    version: fields.get("v"),
    unrecognized,
  };
}

/** Questions and answers count from 1, as on the screen. */
function progressFields({ lesson, question, answer }: Progress): readonly string[] {
  return [
    `lesson=${lesson.name}`,
    `question=${question + 1}`,
    ...(answer === undefined ? [] : [`answer=${answer + 1}`]),
  ];
}

function parseProgress(fields: ReadonlyMap<string, string>, unrecognized: string[]): Progress | undefined {
  /** The index of a field's value among its possible values. */
  const indexOf = (field: string, values: readonly string[]): number | undefined => {
    const value = fields.get(field);
    if (value === undefined) return undefined;
    if (values.includes(value)) return values.indexOf(value);
    unrecognized.push(`${field}=${value}`);
    return undefined;
  };
  const numbers = (list: readonly unknown[] = []) => list.map((_, index) => `${index + 1}`);
  const names = lessons.map(({ name }) => name);
  const lesson = lessons[indexOf("lesson", names) ?? -1];
  if (lesson === undefined) return undefined;
  const question = indexOf("question", numbers(lesson.questions)) ?? 0;
  return { lesson, question, answer: indexOf("answer", numbers(lesson.questions[question]?.answers)) };
}

async function parseCompressedField(
  text: string | undefined,
  unrecognized: string[],
): Promise<{ readonly done?: string; readonly opened?: Scenario }> {
  if (text === undefined) return {};
  try {
    return JSON.parse(await decompressed(text));
  } catch {
    unrecognized.push("z");
    return {};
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
