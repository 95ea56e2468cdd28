// Implements Caller with the tests' minimal gRPC client. It never retries, and switches members after a failure.
import type { Channel } from "../../support/wire/channel.ts";
import type { Message } from "../../support/wire/messages.ts";
import { callRpc } from "../../support/wire/rpcs.ts";
import { Connection } from "../connection.ts";
import type { Caller, CallerOptions, Request, Response } from "./caller.ts";

export class ThinCaller implements Caller {
  readonly #connection: Connection;
  readonly #timeoutMs: number;
  #channel: Channel | undefined;

  constructor({ urls, first, timeoutMs }: CallerOptions) {
    this.#connection = new Connection(urls, first);
    this.#timeoutMs = timeoutMs;
  }

  async connect(): Promise<boolean> {
    this.#channel = await this.#connection.channel();
    return this.#channel !== undefined;
  }

  async call(request: Request): Promise<Response | undefined> {
    const response = this.#channel && (await send(this.#channel, request, { timeoutMs: this.#timeoutMs }));
    if (response === undefined) this.#connection.next();
    return response;
  }

  close(): void {
    this.#connection.close();
  }
}

async function send(
  channel: Channel,
  request: Request,
  options: { readonly timeoutMs: number },
): Promise<Response | undefined> {
  const { key } = request;
  switch (request.kind) {
    case "get": {
      const answer = await callRpc(channel, "Range", { key }, options);
      return answer.ok ? { revision: revisionOf(answer.response), found: valueIn(answer.response) } : undefined;
    }
    case "put": {
      const answer = await callRpc(channel, "Put", { key, value: request.value }, options);
      return answer.ok ? { revision: revisionOf(answer.response) } : undefined;
    }
    case "delete": {
      const success = [{ request_delete_range: { key } }, { request_put: request.marker }];
      const answer = await callRpc(channel, "Txn", { success }, options);
      return answer.ok ? { revision: revisionOf(answer.response) } : undefined;
    }
    case "cas": {
      const { from, to } = request;
      const compare = [
        from === null ? { key, result: 0, target: 0, version: 0 } : { key, result: 0, target: 3, value: from },
      ];
      const txn = { compare, success: [{ request_put: { key, value: to } }], failure: [{ request_range: { key } }] };
      const answer = await callRpc(channel, "Txn", txn, options);
      if (!answer.ok) return undefined;
      const { succeeded, responses } = answer.response;
      const revision = revisionOf(answer.response);
      return succeeded === true ? { revision } : { revision, found: valueIn(responses?.[0]?.response_range ?? {}) };
    }
  }
}

function valueIn({ kvs = [] }: Message<"RangeResponse">): string | null {
  return kvs[0] === undefined ? null : (kvs[0].value ?? "");
}

function revisionOf({ header }: { readonly header?: Message<"ResponseHeader"> }): number {
  return Number(header?.revision ?? 0);
}
