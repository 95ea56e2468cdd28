// Finds a member that speaks: connections to all addresses of all endpoints are tried side by side.
import net, { type Socket } from "node:net";
import { assert } from "../../base/index.ts";
import { RESOLVER } from "../../platform/dns/index.ts";
import type { Endpoint } from "../endpoint.ts";
import { Channel } from "../grpc/channel.ts";
import type { LivenessOptions } from "../grpc/liveness.ts";
import { connectionProblem } from "../tls/connection-problem.ts";
import type { TlsConnector } from "../tls/tls-connector.ts";
import { firstOf } from "./first-of.ts";

/** A connection over which its server has introduced itself. A hung process still accepts connections, and sends nothing on them. */
export interface MemberLink {
  readonly channel: Channel;
  readonly endpoint: Endpoint;
  /** The one of the endpoint's addresses that is connected. */
  readonly address: string;
  /** Whether there is no other address to connect to. */
  readonly isOnlyOne: boolean;
  destroy(): void;
}

export interface DialOptions extends LivenessOptions {
  /** For secure endpoints. */
  readonly tls: TlsConnector | undefined;
  /** The next address is tried beside one that has not answered for this long. */
  readonly staggerMs: number;
  readonly signal: AbortSignal;
  /** Addresses in the order in which they should be tried; those not in it come first. */
  readonly lastAddresses: readonly string[];
  /** A connection that was given out has failed. */
  readonly failed: (channel: Channel) => void;
}

/**
 * The first connection on which a server speaks HTTP/2; earlier endpoints are tried first. Names are looked up at each call. Rejects with
 * an AggregateError: one error for each endpoint, in their order.
 */
export function dial(endpoints: readonly Endpoint[], options: DialOptions): Promise<MemberLink> {
  const { staggerMs, lastAddresses } = options;
  const tries = endpoints.map((endpoint) => async (signal: AbortSignal) => {
    const addresses = [...(await RESOLVER.addressesOf(endpoint.host, signal))];
    addresses.sort((one, other) => lastAddresses.indexOf(one) - lastAddresses.indexOf(other));
    const links = addresses.map((address) => async (over: AbortSignal) => {
      const channel = await introduced(endpoint, address, { ...options, signal: over });
      const isOnlyOne = endpoints.length === 1 && addresses.length === 1;
      return { channel, endpoint, address, isOnlyOne, destroy: () => channel.destroy() };
    });
    return firstOf(links, { delayMs: staggerMs, signal }).catch((error: unknown) => {
      throw error instanceof AggregateError ? error.errors[0] : error; // one address says why for all
    });
  });
  return firstOf(tries, { delayMs: staggerMs, signal: options.signal });
}

type Target = Pick<MemberLink, "endpoint" | "address">;

/** Whether two connections were made to the same server, or the same balancer. */
export function isSameAddress(one: Target, other: Target): boolean {
  return one.endpoint === other.endpoint && one.address === other.address;
}

/** Resolves when the server's settings have come. */
function introduced(endpoint: Endpoint, address: string, options: DialOptions): Promise<Channel> {
  const { tls, signal, pingAfterMs, silentAfterMs } = options;
  const { promise, resolve, reject } = Promise.withResolvers<Channel>();
  const socket = socketTo(endpoint, address, tls);
  const attempt = {
    isSecure: endpoint.isSecure,
    isEncrypted: false,
    hasCertificate: tls?.hasCertificate === true,
  };
  socket.once("secureConnect", () => {
    attempt.isEncrypted = true;
  });
  let isReady = false;
  const channel: Channel = new Channel(socket, {
    pingAfterMs,
    silentAfterMs,
    ready: () => {
      isReady = true;
      signal.removeEventListener("abort", abort);
      resolve(channel);
    },
    failed: (error) => {
      if (isReady) return options.failed(channel);
      signal.removeEventListener("abort", abort);
      reject(new Error(connectionProblem(error, attempt), { cause: error }));
    },
  });
  const abort = (): void => {
    channel.destroy();
    reject(signal.reason);
  };
  signal.addEventListener("abort", abort, { once: true });
  return promise;
}

function socketTo({ isSecure, host, port }: Endpoint, address: string, tls: TlsConnector | undefined): Socket {
  if (!isSecure) return net.connect({ host: address, port, noDelay: true, keepAlive: true });
  assert(tls !== undefined, "a secure endpoint comes with options for TLS");
  return tls.connect({ address, port, host });
}
