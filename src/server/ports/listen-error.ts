// A probe of whether an address can be listened on.
import { createServer, type ListenOptions } from "node:net";

/** Listens on the address for a moment. Resolves with the system's error, or with undefined if the address is free. */
export function listenError(address: ListenOptions): Promise<NodeJS.ErrnoException | undefined> {
  const server = createServer((socket) => socket.destroy());
  return new Promise((resolve) => {
    server.once("error", resolve);
    server.listen(address, () => server.close(() => resolve(undefined)));
  });
}
