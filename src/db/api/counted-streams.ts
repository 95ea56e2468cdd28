// Counts the messages of streaming calls, for both gRPC and the JSON gateway.
import type { ConnectionObserver } from "./client-socket.ts";
import type { BoundMethod, Responses } from "./service.ts";

/** Wraps a streaming method so that its messages are reported to `streamed`. A unary method is returned unchanged. */
export function withMessageCounts(
  method: BoundMethod,
  streamed: NonNullable<ConnectionObserver["streamed"]>,
): BoundMethod {
  const sent = (messages: number): void => streamed(method, "sent", messages);
  const received = (): void => streamed(method, "received", 1);
  switch (method.kind) {
    case "unary":
      return method;
    case "server_stream": {
      const handle: typeof method.handle = (request, responses, call) =>
        method.handle(request, countedResponses(responses, sent), call);
      return { ...method, handle };
    }
    default: {
      const handle: typeof method.handle = (requests, responses, call) =>
        method.handle(countedRequests(requests, received), countedResponses(responses, sent), call);
      return { ...method, handle };
    }
  }
}

async function* countedRequests<Request>(requests: AsyncIterable<Request>, count: () => void): AsyncGenerator<Request> {
  for await (const request of requests) {
    count();
    yield request;
  }
}

function countedResponses<Response>(
  responses: Responses<Response>,
  count: (messages: number) => void,
): Responses<Response> {
  return {
    get writable() {
      return responses.writable;
    },
    send(response) {
      count(1);
      responses.send(response);
    },
    sendSeries(series) {
      count(series.length);
      responses.sendSeries(series);
    },
    drain: () => responses.drain(),
  };
}
