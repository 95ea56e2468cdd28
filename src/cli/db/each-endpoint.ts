// Requests that go to each endpoint separately.

import { messageOf, printable } from "../../base/index.ts";
import { RpcError } from "../../client/index.ts";
import { type ClusterConnection, isOutage, UnreachableError } from "../../client/internal/index.ts";
import { writeStderr } from "../../platform/terminal/index.ts";
import { Cluster, KV, Maintenance } from "../../protocol/etcd/proto/index.ts";
import { connectTo } from "./connect.ts";
import { hintLine } from "./hints.ts";
import { CommandFailure, type DatabaseFlags, type Session } from "./session.ts";

/** One endpoint's response, or its error. */
export type EndpointAnswer<T> = { readonly endpoint: string } & ({ readonly answer: T } | { readonly error: RpcError });

/** Returns the endpoints to query: --endpoints, or the client URLs of all members if `cluster` is set. */
export async function endpointsToQuery(
  { connection, read, flags }: Session,
  { cluster, linearizable = true }: { readonly cluster: boolean; readonly linearizable?: boolean },
): Promise<readonly string[]> {
  if (!cluster) return flags.endpoints;
  const options = { ...read, requireLeader: linearizable };
  const { members, header } = await connection.unary(Cluster.method.memberList, { linearizable }, options);
  const isEmbeddedMember = (id: bigint): boolean => flags.dataDir !== undefined && id === header?.memberId;
  const endpoints = members.flatMap(({ ID, clientURLs }) => (isEmbeddedMember(ID) ? flags.endpoints : clientURLs));
  const socket = endpoints.find((url) => /^unixs?:/.test(url));
  if (socket === undefined) return endpoints;
  throw new CommandFailure(`--cluster cannot reach the socket ${socket}; run the command for each member instead`);
}

/**
 * Like `endpointsToQuery`, but works without a quorum. It then uses one member's local member list, or the endpoints of
 * the flags if even that list is unavailable. Because members may be missing, it warns and sets the exit status.
 */
export async function endpointsToDiagnose(
  session: Session,
  { cluster }: { readonly cluster: boolean },
): Promise<readonly string[]> {
  try {
    return await endpointsToQuery(session, { cluster });
  } catch (error) {
    if (!isOutage(error) || error instanceof UnreachableError) throw error;
    const localList = await endpointsToQuery(session, { cluster, linearizable: false }).catch((localError: unknown) => {
      if (isOutage(localError)) return undefined; // for example, password authentication needs a quorum too
      throw localError;
    });
    const fallback =
      localList === undefined ? "checking only --endpoints" : "using one member's list, which may be outdated";
    writeStderr(`keelson: warning: cannot get the current member list (${printable(messageOf(error))}); ${fallback}\n`);
    process.exitCode = 1;
    return localList ?? session.flags.endpoints;
  }
}

/** Calls `call` concurrently with a separate connection to each endpoint. The results are in endpoint order. */
export async function callEachEndpoint<T>(
  endpoints: readonly string[],
  flags: DatabaseFlags,
  call: (connection: ClusterConnection, endpoint: string) => Promise<T>,
): Promise<readonly EndpointAnswer<T>[]> {
  return Promise.all(
    endpoints.map(async (endpoint) => {
      const connection = connectTo([endpoint], flags);
      try {
        return { endpoint, answer: await call(connection, endpoint) };
      } catch (error) {
        if (error instanceof RpcError) return { endpoint, error };
        throw error;
      } finally {
        connection.close();
      }
    }),
  );
}

/**
 * Returns the first endpoint to complete a linearizable read, which proves that its member has every acknowledged
 * write. If none does, returns the one that reports the highest revision. Throws CommandFailure with each endpoint's
 * reason if none responds.
 */
export async function findMostCurrentEndpoint({ flags, read }: Session): Promise<string> {
  const candidates = flags.endpoints.map((endpoint) => ({ endpoint, connection: connectTo([endpoint], flags) }));
  try {
    return await Promise.any(
      candidates.map(async ({ endpoint, connection }) => {
        await connection.unary(KV.method.range, { key: Buffer.from("health"), countOnly: true }, read);
        return endpoint;
      }),
    );
  } catch (error) {
    if (!(error instanceof AggregateError)) throw error;
    const statuses = await callEachEndpoint(flags.endpoints, flags, (connection) =>
      connection.unary(Maintenance.method.status, {}, read),
    );
    const [highest] = statuses
      .filter((status) => "answer" in status)
      .sort((a, b) => Number((b.answer.header?.revision ?? 0n) - (a.answer.header?.revision ?? 0n)));
    if (highest !== undefined) return highest.endpoint;
    const reasons = flags.endpoints.map((endpoint, index) => `${endpoint} (${messageOf(error.errors[index])})`);
    throw new CommandFailure(`no endpoint passed a linearizable read: ${reasons.join(", ")}`);
  } finally {
    for (const { connection } of candidates) connection.close();
  }
}

/** Returns the successful responses. Prints each failure to standard error, and sets the exit status. */
export function reportFailedEndpoints<T>(
  answers: readonly EndpointAnswer<T>[],
  formatFailure: (endpoint: string, reason: string) => string,
): readonly { readonly endpoint: string; readonly answer: T }[] {
  const successes = answers.flatMap((result) => {
    if ("answer" in result) return [result];
    writeStderr(`${printable(formatFailure(result.endpoint, result.error.message))}\n`);
    process.exitCode = 1;
    return [];
  });
  const [first] = answers;
  if (successes.length === 0 && first !== undefined && "error" in first)
    writeStderr(hintLine(first.error, process.stderr));
  return successes;
}
