// Connections between members, with TLS for https:// URLs.
import net from "node:net";
import { assert } from "../../base/index.ts";
import { type PeerSockets, rejectConnection, TCP_SOCKETS } from "../../db/adapters/index.ts";
import type { SecureSockets } from "./secure-sockets.ts";

/**
 * The maximum number of pending handshakes. The oldest is closed first, so that stalled connections cannot lock out a
 * real peer.
 */
const PENDING_MAX = 64;

/** The wording in etcd's log. In etcd it comes from a TLS alert, which Node can't send. */
const BAD_CERTIFICATE = "remote error: tls: bad certificate";

export interface PeerSocketsOptions {
  /** Callers without TLS are accepted on https:// URLs, too. */
  readonly allowsInsecure: boolean;
  /** The IP address to connect from. By default the system chooses. */
  readonly localAddress?: string | undefined;
}

export function peerSockets(tls: SecureSockets, { allowsInsecure, localAddress }: PeerSocketsOptions): PeerSockets {
  const source = localAddress === undefined ? undefined : { localAddress, family: net.isIP(localAddress) };
  return {
    connect: (address, ready) => (address.isSecure === true ? tls : TCP_SOCKETS).connect({ ...address, source }, ready),
    async listen(address, accepted) {
      if (address.isSecure !== true) return await TCP_SOCKETS.listen(address, accepted);
      const pending = new PendingHandshakes();
      const ready = (socket: net.Socket): void => {
        pending.end(socket);
        accepted(socket);
      };
      const secure = tls.acceptor({
        secured: ready,
        dismiss: (socket, reason) => rejectConnection(socket, `${BAD_CERTIFICATE}: ${reason}`),
        plain: allowsInsecure ? ready : undefined,
      });
      assert(secure !== undefined, "a secure URL has a certificate (require-certificates.ts)");
      return await TCP_SOCKETS.listen(address, (socket) => {
        pending.add(socket);
        secure(socket);
      });
    },
  };
}

/** Accepted connections that haven't been passed on, the oldest first. */
class PendingHandshakes {
  /** Keyed by remote address and port, because the TLS socket is a different object from its TCP socket. */
  readonly #callers = new Map<string, net.Socket>();

  add(socket: net.Socket): void {
    const caller = remoteEndpointOf(socket);
    this.#callers.set(caller, socket);
    socket.on("close", () => {
      if (this.#callers.get(caller) === socket) this.#callers.delete(caller);
    });
    const [oldest] = this.#callers.values();
    if (this.#callers.size > PENDING_MAX) oldest?.destroy();
  }

  end(socket: net.Socket): void {
    this.#callers.delete(remoteEndpointOf(socket));
  }
}

function remoteEndpointOf({ remoteAddress, remotePort }: net.Socket): string {
  return `${remoteAddress} ${remotePort}`;
}
