// Iteration over the responses of a server-streaming RPC.
import { onAbort } from "../abort.ts";
import { rpcErrorOf } from "../errors.ts";
import { type CallStream, StreamError } from "../grpc/call-stream.ts";

/** Yields the responses of `stream`, and cancels it when the loop ends or `signal` aborts. Throws RpcError. */
export async function* responsesOf<Request, Response>(
  stream: CallStream<Request, Response>,
  signal: AbortSignal | undefined,
): AsyncGenerator<Response, void, undefined> {
  // Prevent an unhandled "error" event. The loop below throws the same error.
  stream.on("error", () => {});
  const stopListening = signal && onAbort(signal, () => stream.cancel());
  try {
    for await (const response of stream as AsyncIterable<Response>) yield response;
  } catch (error) {
    throw error instanceof StreamError ? rpcErrorOf(error) : error;
  } finally {
    stopListening?.();
    stream.cancel();
  }
}
