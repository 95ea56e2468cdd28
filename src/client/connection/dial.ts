// The search for a member: connects to the addresses of all endpoints, staggered, and keeps the first connection that a
// server answers.
import type { Endpoint } from "../endpoint.ts";
import { Channel } from "../grpc/channel.ts";
import type { LivenessOptions } from "../grpc/liveness.ts";
import { firstOf } from "./first-of.ts";
import type { Network } from "./network.ts";

/**
 * A connection whose server has sent its HTTP/2 settings. An accepted connection proves less: the kernel accepts them
 * for a hung process, too.
 */
export interface MemberLink {
  readonly channel: Channel;
  readonly endpoint: Endpoint;
  /** The endpoint as the program gave it. `Connection.duplex` has had this field since the first release. */
  readonly text: string;
  /** The connected one of the endpoint's addresses. */
  readonly address: string;
  /** Whether there is no other address to connect to. */
  readonly isOnlyOne: boolean;
  destroy(): void;
}

export interface DialOptions extends LivenessOptions {
  readonly network: Network;
  /** When an address hasn't answered for this long, the next one is tried in parallel. */
  readonly staggerMs: number;
  readonly signal: AbortSignal;
  /** Addresses to try after all others, in this order. */
  readonly lastAddresses: readonly string[];
  /** Called when the returned connection fails. */
  readonly failed: (channel: Channel) => void;
}

/**
 * The first connection on which a server speaks HTTP/2. Earlier endpoints are tried first, and names are resolved on
 * each call. Rejects with an AggregateError that has one error per endpoint, in their order.
 */
export function dial(endpoints: readonly Endpoint[], options: DialOptions): Promise<MemberLink> {
  const { network, staggerMs, lastAddresses } = options;
  const tries = endpoints.map((endpoint) => async (signal: AbortSignal) => {
    const addresses = [...(await network.addressesOf(endpoint, signal))];
    addresses.sort((one, other) => lastAddresses.indexOf(one) - lastAddresses.indexOf(other));
    const links = addresses.map((address) => async (over: AbortSignal) => {
      const channel = await handshake(endpoint, address, { ...options, signal: over });
      const isOnlyOne = endpoints.length === 1 && addresses.length === 1;
      return { channel, endpoint, text: endpoint.text, address, isOnlyOne, destroy: () => channel.destroy() };
    });
    return firstOf(links, { delayMs: staggerMs, signal }).catch((error: unknown) => {
      throw error instanceof AggregateError ? error.errors[0] : error; // the first address's error stands for all
    });
  });
  return firstOf(tries, { delayMs: staggerMs, signal: options.signal });
}

type Target = Pick<MemberLink, "endpoint" | "address">;

/** Whether two connections were made to the same server, or the same balancer. */
export function isSameTarget(one: Target, other: Target): boolean {
  return one.endpoint === other.endpoint && one.address === other.address;
}

/** Connects, and resolves when the server's settings have arrived. */
function handshake(endpoint: Endpoint, address: string, options: DialOptions): Promise<Channel> {
  const { network, signal, pingAfterMs, silentAfterMs } = options;
  const { promise, resolve, reject } = Promise.withResolvers<Channel>();
  const { stream, explain } = network.connect(endpoint, address);
  let isReady = false;
  const channel: Channel = new Channel(stream, {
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
      reject(new Error(explain(error), { cause: error }));
    },
  });
  const abort = (): void => {
    channel.destroy();
    reject(signal.reason);
  };
  signal.addEventListener("abort", abort, { once: true });
  return promise;
}
