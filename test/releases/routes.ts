// Probes which routes a running member serves. Each route is a line such as "client GET: /health", "client gRPC:
// /etcdserverpb.KV/Put" or "peer GET: /version".
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { DescService } from "@bufbuild/protobuf";
import { Cluster } from "../support/cluster/cluster.ts";
import { Channel } from "../support/wire/channel.ts";
import { importFrom, sourcesOf } from "./surface.ts";

const UNIMPLEMENTED = 12;
/** Neither valid JSON nor valid protobuf, so an existing route rejects it without side effects. */
const GARBAGE = Uint8Array.of(0xff);

/**
 * Routes that a checkout might serve: the methods of its services, and every path in its sources under each prefix of
 * the gateway.
 */
export async function candidateRoutes(checkout: string): Promise<readonly string[]> {
  const proto = existsSync(join(checkout, "src/api")) ? "api/proto/index.ts" : "protocol/etcd/proto/index.ts";
  const api = Object.values(await importFrom<Record<string, Partial<DescService>>>(checkout, proto));
  const methods = api.flatMap(({ kind, typeName, methods = [] }) =>
    kind === "service" ? methods.map(({ name }) => `/${typeName}/${name}`) : [],
  );
  const source = sourcesOf(checkout, "{api,db/api,server}");
  const paths = source.match(/(?<=")\/[a-z][\w/.-]*(?=")/g) ?? [];
  const checks = sourcesOf(checkout, "server/http").match(/(?<=")[a-z]+_[a-z]+(?=")/g) ?? [];
  const probes = checks.flatMap((check) => [`/livez/${check}`, `/readyz/${check}`]);
  return [
    ...methods.map((path) => `client gRPC: ${path}`),
    ...paths.flatMap((path) => [`client POST: /v3${path}`, `client POST: /v3beta${path}`, `peer GET: ${path}`]),
    ...[...paths.filter((path) => !path.startsWith("/v3")), ...probes].map((path) => `client GET: ${path}`),
  ];
}

/** Starts a member of a checkout, and returns those of the routes that it serves, sorted. */
export async function servedRoutes(checkout: string, routes: readonly string[]): Promise<readonly string[]> {
  await using cluster = await Cluster.create({ product: "keelson" });
  using cleanup = new DisposableStack();
  const member = cluster.member(0);
  member.checkout = checkout;
  member.start();
  await member.ready();
  const channel = await Channel.connect(member.clientUrl);
  cleanup.defer(() => channel.close());

  const isServed = async (route: string): Promise<boolean> => {
    const [port, method = "", path = ""] = route.split(/:? /);
    if (method === "gRPC") {
      const answer = await channel.call(path, GARBAGE);
      if (!answer.ok && answer.origin === "connection") throw new Error(`${route}: ${answer.message}`);
      return answer.ok || answer.code !== UNIMPLEMENTED;
    }
    const url = `${port === "peer" ? member.peerUrl : member.clientUrl}${path}`;
    const response = await fetch(url, { method, redirect: "manual", ...(method === "POST" && { body: GARBAGE }) });
    await response.body?.cancel();
    return ![404, 405, 501].includes(response.status);
  };
  const served: string[] = [];
  for (const route of new Set(routes)) if (await isServed(route)) served.push(route);
  return served.sort();
}
