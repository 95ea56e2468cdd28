// The shell's `put` and `get`: choosing a replica, following redirects, retrying, and describing the outcome.
import { durationText, listText } from "../../lab/explain/index.ts";
import { type CourseAddress, NO_LEADER } from "../protocol.ts";
import type { Script } from "../steps/attempt.ts";
import type { Operation, SentRequest } from "./shell-client.ts";
import { CommandError, type ShellWorld } from "./shell-world.ts";

/** The pause before a retry, unless it follows the first redirect. */
const BACKOFF_MS = 50;

/** The time that a replica has to respond before the request may be sent to another replica. */
const SILENCE_MS = 1000;

/** Sends a request once, to one replica, and describes its success. Throws CommandError for any other outcome. */
export function* requestOnce(world: ShellWorld, operation: Operation, to: CourseAddress): Script<string> {
  const request = world.client.send(operation, to, world.clock.now);
  yield* world.until(() => request.answer !== undefined || !world.fleet.isRunning(to));
  if (isOk(request)) return successText(request, []);
  if (request.answer !== undefined) throw new CommandError(responseText(request));
  const when = world.fleet.isRunning(to) ? `within ${durationText(world.timeoutMs)}` : "before it crashed";
  throw unfinished(operation, `${responseText(request)} ${when}`);
}

/** Retries a request until it succeeds, and describes its success. Throws CommandError after the timeout. */
export function* requestUntilOk(world: ShellWorld, operation: Operation): Script<string> {
  const elapsedMs = world.clock.stopwatch();
  const sent: SentRequest[] = [];
  const isOver = () => sent.some(isOk) || elapsedMs() >= world.timeoutMs;
  while (!isOver()) {
    const to = nextTarget(world, sent.at(-1));
    if (to === undefined) break;
    const { leader } = world;
    const request = world.client.send(operation, to, world.clock.now);
    sent.push(request);
    const isSettled = () => isOver() || request.answer !== undefined || !world.fleet.isRunning(to);
    // Each copy of a put may take effect, so an unanswered put is retried only if an election may have lost it.
    const hasNewLeader = () => world.leader !== leader && world.leader !== NO_LEADER;
    if (operation.type === "put") yield* world.until(() => isSettled() || hasNewLeader());
    yield* world.until(isSettled, SILENCE_MS);
    if (sent.length > 1) yield* world.until(isOver, BACKOFF_MS);
  }
  const served = sent.find(isOk);
  if (served !== undefined) return successText(served, sent);
  const last = sent.at(-1);
  if (last === undefined) throw new CommandError("no replica is running; quit and start the shell again");
  const cause = connectedMajority(world) === undefined ? "no majority is running and connected" : responseText(last);
  throw unfinished(operation, `no "ok" within ${durationText(elapsedMs())} (${cause})`);
}

function connectedMajority(world: ShellWorld): readonly CourseAddress[] | undefined {
  const listening = world.fleet.listening();
  const sides = world.sides.map((side) => listening.filter((id) => side.includes(id)));
  return sides.find((side) => world.isMajority(side));
}

/** Follows the last redirect, or tries the replicas in order. Skips dead replicas, and the minority of a partition. */
function nextTarget(world: ShellWorld, last: SentRequest | undefined): CourseAddress | undefined {
  const targets = connectedMajority(world) ?? world.fleet.listening();
  if (last === undefined) return targets[0];
  const suggested = last.answer?.type === "redirect" ? last.answer.leader : world.leader;
  if (suggested !== last.to && targets.includes(suggested)) return suggested;
  return targets[(targets.indexOf(last.to) + 1) % targets.length];
}

function isOk({ answer }: SentRequest): boolean {
  return answer?.type === "ok";
}

function successText(served: SentRequest, sent: readonly SentRequest[]): string {
  const previous = sent[sent.indexOf(served) - 1];
  const isRedirected = previous?.answer?.type === "redirect" && previous.answer.leader === served.to;
  const route = isRedirected ? responseText(previous) : `from ${served.to}`;
  if (served.type === "get") return `${served.answer?.value || '""'} (${route})`;
  const silent = new Set(sent.filter(({ answer }) => answer === undefined).map(({ to }) => to));
  if (silent.size === 0) return `ok (${route})`;
  return `ok (${route}; a copy sent to ${listText([...silent])} got no response, and may take effect too)`;
}

function responseText({ to, answer }: SentRequest): string {
  if (answer === undefined) return `${to} sent no valid response`;
  return answer.type === "redirect" ? `${to} redirected to ${answer.leader}` : `${to} responded with "${answer.type}"`;
}

/** Even a put that was redirected is indeterminate, because the next leader may commit its entry. */
function unfinished({ type }: Operation, reason: string): CommandError {
  if (type === "get") return new CommandError(`get failed: ${reason}`);
  return new CommandError(`indeterminate: ${reason}; the put may or may not take effect`);
}
