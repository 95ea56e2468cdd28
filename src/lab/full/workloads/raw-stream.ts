// A bidirectional stream that bypasses the client's watchers and leases. Those reconnect when a response is late, which
// would hide a member that leaves a request unanswered on a stream that stays open.
import {
  create,
  type DescMessage,
  type DescMethodBiDiStreaming,
  type MessageInitShape,
  type MessageShape,
} from "@bufbuild/protobuf";
import { connectionOf } from "../../../client/internal/index.ts";
import { type Actor, sleepBetweenSteps } from "./actor.ts";
import { messagesOf } from "./answers.ts";

const POLL_MS = 50;
const REQUESTS = 10;

export interface RawStream<Request extends DescMessage> {
  send(request: MessageInitShape<Request>): void;
  /**
   * Waits until `isDone`, or until the stream ends. The run fails if neither happens. `subject` names the awaited
   * response, and `repeat` is called at each poll.
   */
  expect(subject: string, isDone: () => boolean, repeat?: () => void): Promise<void>;
}

/** The client's side of one stream. */
export interface StreamScript<Request extends DescMessage, Response extends DescMessage> {
  receive(response: MessageShape<Response>): void;
  /** Returns the next request to send during the faults. */
  randomRequest(): MessageInitShape<Request>;
  /** Runs after the faults. Awaits the responses that are still due, and then tries every kind of request. */
  requireResponses(stream: RawStream<Request>): Promise<void>;
}

/**
 * Opens a stream, and sends random requests during the faults. Some streams are then cancelled, and the others stay
 * open until the faults have ended. The actor opens further streams until one has passed `requireResponses`.
 */
export async function useStreamOnce<Request extends DescMessage, Response extends DescMessage>(
  actor: Actor,
  method: DescMethodBiDiStreaming<Request, Response>,
  script: StreamScript<Request, Response>,
): Promise<void> {
  const { stage, client, random, name } = actor;
  const { awaitedResponses, run } = stage;
  const hasFaults = (): boolean => stage.phase === "faults";
  if (!hasFaults() && !awaitedResponses.has(name)) return;
  awaitedResponses.set(name, "a stream that stays open");
  const opening = connectionOf(client).duplex(method, { requireLeader: random.chance(0.5) });
  const { stream } = (await stage.tryCall(opening)) ?? {};
  if (stream === undefined) return;
  let hasEnded = false;
  const raw: RawStream<Request> = {
    send(request) {
      if (stream.writable) stream.write(create(method.input, request));
    },
    async expect(subject, isDone, repeat) {
      for (; !hasEnded && !isDone(); await run.sleep(POLL_MS)) {
        awaitedResponses.set(name, subject);
        repeat?.();
      }
    },
  };
  const send = async (): Promise<void> => {
    for (let left = REQUESTS; left > 0 && !hasEnded && hasFaults(); left--) {
      raw.send(script.randomRequest());
      if (random.chance(0.7)) await sleepBetweenSteps(actor);
    }
    if (hasFaults() && random.chance(0.7)) return;
    await raw.expect("the end of the faults", () => !hasFaults());
    await script.requireResponses(raw);
    if (hasEnded) return;
    awaitedResponses.delete(name);
    stage.counts["streams checked after the faults"]++;
  };
  const receive = async (): Promise<void> => {
    const read = async (): Promise<void> => {
      for await (const response of messagesOf<MessageShape<Response>>(stream)) script.receive(response);
    };
    await stage.tryCall(read(), "cancelled", ...stage.expectedStreamErrors);
    hasEnded = true;
  };
  await Promise.all([receive(), send().then(() => stream.cancel())]);
}
