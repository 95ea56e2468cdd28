// Saving and opening runs as scenario files for `keelson replay`.

import { messageOf } from "../../src/base/index.ts";
import type { Scenario } from "../../src/lab/simulator/index.ts";
import { wrongKindOf } from "../shared/wrong-kind.ts";
import { formatLink, readLink } from "./link.ts";
import { type Plan, scenarioFor } from "./plan.ts";
import type { Playground } from "./playground.ts";
import type { WorkerCommand, WorkerEvent } from "./worker-messages.ts";

/** The first line of a saved file is a link that restores the visitor's acts. */
const LINK_COMMENT_PREFIX = "Playground: ";
/** A saved run continues this long after the displayed time. */
const SAVE_MARGIN_MS = 100;

/** Builds the command that makes the worker write the displayed run as a file. */
export async function saveCommandFor(playground: Playground): Promise<WorkerCommand> {
  const untilMs = Math.ceil(playground.at) + SAVE_MARGIN_MS;
  const remark = `${LINK_COMMENT_PREFIX}${await formatLink(playground, KEELSON_VERSION)}`;
  return { type: "write", scenario: playground.scenario(untilMs), remark };
}

/** Builds the command that makes the worker parse a file. Throws an Error with a message for the visitor. */
export async function readCommandFor(file: File): Promise<WorkerCommand> {
  const { name } = file;
  const problem = await wrongKindOf(
    { name, stream: file.stream() },
    { noun: "a scenario", kinds: ["scenario", "vague"] },
  );
  if (problem !== undefined) throw new Error(problem);
  try {
    return { type: "read", text: await file.text(), file: name };
  } catch (error) {
    throw new Error(`${name} cannot be read: ${messageOf(error)}`);
  }
}

/** Downloads the file. */
export function save({ text }: Extract<WorkerEvent, { type: "written" }>, seed: string): void {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob([text], { type: "text/plain" }));
  link.download = `seed-${seed.replaceAll(/[^\w-]/g, "_")}.scenario`;
  link.click();
  URL.revokeObjectURL(link.href);
}

/**
 * Returns the plan for a scenario file. An unmodified file saved by the playground restores the user's actions. Any
 * other file is opened as a plain scenario. Both keep the injected bug that the first comment names.
 */
export async function planFromScenario(scenario: Scenario, remark: string): Promise<Plan> {
  const { seed, settings } = scenario;
  const plain = { seed, size: settings.voters.length, acts: [], opened: scenario };
  if (!remark.startsWith(LINK_COMMENT_PREFIX)) return plain;
  const { plan } = await readLink(remark.slice(LINK_COMMENT_PREFIX.length));
  if (sortedJson(scenarioFor(plan, settings.safetyMs)) === sortedJson({ ...scenario, liveness: false })) return plan;
  return plan.bug === undefined ? plain : { ...plain, bug: plan.bug };
}

/** JSON that does not depend on the order of fields. */
function sortedJson(scenario: Scenario): string {
  return JSON.stringify(scenario, (_, value: unknown) =>
    typeof value !== "object" || value === null || Array.isArray(value)
      ? value
      : Object.fromEntries(Object.entries(value).toSorted(([one], [other]) => (one < other ? -1 : 1))),
  );
}
