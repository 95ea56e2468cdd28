// Implements Caller with Keelson's client and its default settings.
import { Client, compare, op, RpcError } from "../../../src/client/index.ts";
import type { CallerCertificates } from "../../support/wire/certificates.ts";
import type { Caller, CallerOptions, Request, Response } from "./caller.ts";

export class TypedCaller implements Caller {
  readonly #client: Client;

  constructor({ urls, first, timeoutMs }: CallerOptions, tls: CallerCertificates | undefined) {
    const at = first % urls.length;
    const endpoints = [...urls.slice(at), ...urls.slice(0, at)];
    this.#client = new Client({ endpoints, requestTimeoutMs: timeoutMs, ...(tls && { tls }) });
  }

  connect(): Promise<boolean> {
    return Promise.resolve(true);
  }

  async call(request: Request): Promise<Response | undefined> {
    try {
      return await send(this.#client, request);
    } catch (error) {
      if (error instanceof RpcError) return undefined;
      throw error;
    }
  }

  async close(): Promise<void> {
    await this.#client.close();
  }
}

async function send(client: Client, request: Request): Promise<Response> {
  const { key } = request;
  switch (request.kind) {
    case "get": {
      const { header, kvs } = await client.get(key);
      return { revision: header.revision, found: kvs[0]?.text ?? null };
    }
    case "put":
      return { revision: (await client.put(key, request.value)).header.revision };
    case "delete": {
      const { header } = await client
        .txn()
        .do(op.delete(key), op.put(request.marker.key, request.marker.value))
        .commit();
      return { revision: header.revision };
    }
    case "cas": {
      const { from, to } = request;
      const condition = from === null ? compare.version(key, "=", 0) : compare.value(key, "=", from);
      const { header, responses } = await client
        .txn()
        .when(condition)
        .do(op.put(key, to))
        .otherwise(op.get(key))
        .commit();
      const [result] = responses;
      return { revision: header.revision, ...(result?.type === "get" && { found: result.kvs[0]?.text ?? null }) };
    }
  }
}
