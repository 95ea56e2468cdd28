// Free ports. The addresses of a cluster have to be known before its first member starts, and must still be free when a
// member restarts.
import dgram from "node:dgram";
import net from "node:net";

/**
 * Below the ports that Linux gives to outgoing connections (32768 and up): such a connection could take the port of a
 * member that restarts. Above 10080, the last port that `fetch` refuses.
 */
const PORTS = { from: 11_000, to: 32_767 };

/**
 * `count` free ports of 127.0.0.1, all different. They are reserved until this process exits: no other test process
 * gets them.
 */
export function freePorts(count: number): Promise<readonly number[]> {
  return choose(count, 1);
}

/** Returns `count` free ports whose successors are also free. `keelson dev` uses the successors as peer ports. */
export function freePortPairs(count: number): Promise<readonly number[]> {
  return choose(count, 2);
}

/** A value for `keelson dev --base-port`, which uses that port and some of the 21 above it. */
export async function freeBasePort(): Promise<number> {
  const [base = 0] = await choose(1, 22);
  return base;
}

async function choose(count: number, width: number): Promise<readonly number[]> {
  const chosen: number[] = [];
  while (chosen.length < count) {
    const first = PORTS.from + Math.floor(Math.random() * (PORTS.to - PORTS.from));
    const ports = Array.from({ length: width }, (_, at) => first + at);
    const areFree = await Promise.all(ports.map(async (port) => (await reserve(port)) && (await isFree(port))));
    if (areFree.every(Boolean)) chosen.push(first);
  }
  return chosen;
}

/** The port that a listening server has. */
export function portOf(server: net.Server): number {
  const address = server.address();
  if (address === null || typeof address === "string") throw new Error("the server does not listen on a port");
  return address.port;
}

/** Members listen on TCP only, so the UDP port of the same number can serve as the reservation. */
function reserve(port: number): Promise<boolean> {
  const socket = dgram.createSocket("udp4").unref();
  return new Promise((resolve) => {
    socket.once("error", () => {
      socket.close();
      resolve(false);
    });
    socket.bind({ port, address: "127.0.0.1", exclusive: true }, () => resolve(true));
  });
}

function isFree(port: number): Promise<boolean> {
  const server = net.createServer();
  return new Promise((resolve) => {
    server.once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
}
