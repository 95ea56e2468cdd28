// Implements Caller with npm's etcd3 package, which sends each call to a random member.
import { Etcd3, type IOptions, type IRangeResponse } from "etcd3";
import type { CallerCertificates } from "../../support/wire/certificates.ts";
import type { Caller, CallerOptions, Request, Response } from "./caller.ts";

/**
 * By default, grpc-js never closes a silent connection, caches DNS results for 30 s, and shares connections between
 * clients.
 */
const GRPC_OPTIONS = {
  "grpc.keepalive_time_ms": 5500, // etcd closes connections that ping more often than every 5 s
  "grpc.keepalive_timeout_ms": 1000,
  "grpc.keepalive_permit_without_calls": 1,
  "grpc.dns_min_time_between_resolutions_ms": 1000,
  "grpc.max_reconnect_backoff_ms": 1000,
  "grpc.use_local_subchannel_pool": 1,
  "grpc.enable_http_proxy": 0,
};

type Policy = NonNullable<NonNullable<IOptions["faultHandling"]>["global"]>;

/**
 * By default, etcd3 retries writes of unknown outcome, which can apply them twice. It uses only this method of a
 * policy.
 */
const NO_RETRIES = { execute: (attempt: () => unknown) => attempt() } as Policy;

export class Etcd3Caller implements Caller {
  readonly #client: Etcd3;

  constructor({ urls, timeoutMs }: CallerOptions, tls: CallerCertificates | undefined) {
    const credentials = tls && {
      rootCertificate: Buffer.from(tls.ca),
      certChain: Buffer.from(tls.cert),
      privateKey: Buffer.from(tls.key),
    };
    this.#client = new Etcd3({
      hosts: [...urls],
      grpcOptions: GRPC_OPTIONS,
      faultHandling: { global: NO_RETRIES },
      defaultCallOptions: () => ({ deadline: Date.now() + timeoutMs }),
      ...(credentials && { credentials }),
    });
  }

  connect(): Promise<boolean> {
    return Promise.resolve(true);
  }

  call(request: Request): Promise<Response | undefined> {
    return send(this.#client, request).catch(() => undefined); // its errors have no common class
  }

  close(): void {
    this.#client.close();
  }
}

async function send(client: Etcd3, request: Request): Promise<Response> {
  const { key } = request;
  switch (request.kind) {
    case "get": {
      const range = await client.get(key).exec();
      return { revision: Number(range.header.revision), found: valueIn(range) };
    }
    case "put":
      return { revision: Number((await client.put(key).value(request.value).exec()).header.revision) };
    case "delete": {
      const changes = [client.delete().key(key), client.put(request.marker.key).value(request.marker.value)];
      const { header } = await client.kv.txn({ success: await Promise.all(changes.map((change) => change.op())) });
      return { revision: Number(header.revision) };
    }
    case "cas": {
      const { from, to } = request;
      const condition = from === null ? client.if(key, "Version", "==", 0) : client.if(key, "Value", "==", from);
      const { header, succeeded, responses } = await condition
        .then(client.put(key).value(to))
        .else(client.get(key))
        .commit();
      return { revision: Number(header.revision), ...(!succeeded && { found: valueIn(responses[0]?.response_range) }) };
    }
  }
}

function valueIn(range: IRangeResponse | undefined): string | null {
  return range?.kvs[0]?.value.toString() ?? null;
}
