// A minimal Node.js server that serves as the baseline for the cost of a call. It responds to each request with fixed
// bytes. If the request carries a value, the server first writes a record and syncs it to disk.
// Usage: node floor-server.ts LOG_FILE SOCKET
import { constants, openSync, writeFileSync, writeSync } from "node:fs";
import net from "node:net";

/** The log is allocated in advance and reused, so that a sync writes no metadata. */
const LOG_RECORDS = 32_768;
const KEY_BYTES_MAX = 100;

const [file = "", socketPath = ""] = process.argv.slice(2);
const record = Buffer.alloc(512, "r");
const answer = record.subarray(0, 256);
writeFileSync(file, Buffer.alloc(LOG_RECORDS * record.length), { flush: true });
const log = openSync(file, constants.O_WRONLY | constants.O_DSYNC);
let written = 0;

const server = net.createServer((socket) =>
  socket.on("data", ({ length }) => {
    if (length > KEY_BYTES_MAX) writeSync(log, record, 0, record.length, (written++ % LOG_RECORDS) * record.length);
    socket.write(answer);
  }),
);
server.listen(socketPath, () => process.send?.("ready"));
process.on("disconnect", () => server.close());
