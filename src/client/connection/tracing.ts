// Publishes each unary call on a TracingChannel, from which libraries such as OpenTelemetry can create spans.
import { tracingChannel } from "node:diagnostics_channel";

/** The message of the tracing channel "keelson:call". It is complete at the event `asyncEnd`. */
export interface CallTrace {
  /** The gRPC method, such as "etcdserverpb.KV/Put". */
  readonly method: string;
  /** The `host:port` of the latest attempt, or undefined if nothing has been sent. */
  endpoint: string | undefined;
  /** How often the request has been sent. */
  attempts: number;
  /** The error with which the call has failed, if any. */
  readonly error?: unknown;
}

const channel = tracingChannel<CallTrace>("keelson:call");

/** Runs `call`, which must record its attempts in `trace` if it receives one. */
export function traced<T>(path: string, call: (trace?: CallTrace) => Promise<T>): Promise<T> {
  if (!channel.hasSubscribers) return call();
  const trace = { method: path.slice(1), endpoint: undefined, attempts: 0 };
  let response: Promise<T>;
  // The channel would publish the result of the traced function, and a response may contain values.
  const withoutResult = async (): Promise<void> => {
    response = call(trace);
    await response;
  };
  return channel.tracePromise(withoutResult, trace).then(() => response);
}
