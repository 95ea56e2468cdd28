// The shell's `put` and `get`: choosing a replica, following redirects, retrying, and describing the outcome.
import { durationText, listText } from "../../lab/explain/index.ts";
import type { CourseAddress } from "../protocol.ts";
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
  const timeoutMs = world.timeoutMs + world.startupMsLeft;
  const sent: SentRequest[] = [];
  const isOver = () => sent.some(isOk) || elapsedMs() >= timeoutMs;
  while (!isOver()) {
    const to = nextTarget(world, sent.at(-1));
    if (to === undefined) break;
    const { leader } = world;
    const request = world.client.send(operation, to, world.clock.now);
    sent.push(request);
    const isSettled = () => isOver() || request.answer !== undefined || !world.fleet.isRunning(to);
    // Each copy of a put may take effect, so an unanswered put is retried only if there is a better place to send it.
    const canRetry = () => targetsOf(world).includes(world.leader) && (world.leader !== to || world.leader !== leader);
    if (operation.type === "put") yield* world.until(() => isSettled() || canRetry(), timeoutMs);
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

/** Returns the replicas that are worth asking: the running ones, except for the minority side of a partition. */
function targetsOf(world: ShellWorld): readonly CourseAddress[] {
  return connectedMajority(world) ?? world.fleet.listening();
}

function connectedMajority(world: ShellWorld): readonly CourseAddress[] | undefined {
  const listening = world.fleet.listening();
  const sides = world.sides.map((side) => listening.filter((id) => side.includes(id)));
  return sides.find((side) => world.isMajority(side));
}

/** Follows the last redirect. Otherwise tries the leader, or the replicas in order. */
function nextTarget(world: ShellWorld, last: SentRequest | undefined): CourseAddress | undefined {
  const targets = targetsOf(world);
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
  const responder = served.answer?.src;
  const isRedirected = previous?.answer?.type === "redirect" && previous.answer.leader === responder;
  const route = isRedirected ? responseText(previous) : `from ${responder}`;
  if (served.type === "get") return `${served.answer?.value || '""'} (${route})`;
  const silent = new Set(sent.filter(({ answer }) => answer === undefined).map(({ to }) => to));
  if (silent.size === 0) return `ok (${route})`;
  return `ok (${route}; a copy sent to ${listText([...silent])} got no response, and may take effect too)`;
}

function responseText({ to, answer }: SentRequest): string {
  if (answer === undefined) return `${to} sent no valid response`;
  const { src, type, leader } = answer;
  return type === "redirect" ? `${src} redirected to ${leader}` : `${src} responded with "${type}"`;
}

/** The error for a timeout. A put is indeterminate, because any leader that received it may have logged it. */
function unfinished({ type }: Operation, reason: string): CommandError {
  if (type === "get") return new CommandError(`get failed: ${reason}`);
  return new CommandError(`indeterminate: ${reason}; the put may or may not take effect`);
}
