// One of the three processes of the baseline in floor.ts. It acts as the leader if it is given follower ports, and
// prints its own port when it is ready.
// Usage: node floor-program.ts LOG_FILE RECORD_BYTES [PORT...]
import { once } from "node:events";
import { constants, openSync, writeSync } from "node:fs";
import net from "node:net";
import { portOf } from "../../test/support/cluster/ports.ts";

/** The log is allocated in advance and reused, so that a sync writes no metadata. */
const LOG_RECORDS = 10_000;

const [file = "", recordBytes = "", ...ports] = process.argv.slice(2);
const record = Buffer.alloc(Number(recordBytes), "r");
const acknowledgement = Buffer.from("a");
const log = openSync(file, constants.O_CREAT | constants.O_WRONLY | constants.O_DSYNC);
writeSync(log, Buffer.alloc(LOG_RECORDS * record.length));

const followers = ports.map((port) => net.connect({ host: "127.0.0.1", port: Number(port), noDelay: true }));
await Promise.all(followers.map((follower) => once(follower, "connect")));
const server = net.createServer({ noDelay: true }, serve);
await once(server.listen(0, "127.0.0.1"), "listening");
console.log(portOf(server));

/** Acknowledges each record once it is on the local disk and, on the leader, also on one follower's disk. */
function serve(sender: net.Socket): void {
  let receivedBytes = 0;
  let written = 0;
  let acknowledged = 0;
  const acknowledgeUpTo = (count: number): void => {
    for (; acknowledged < count; acknowledged++) sender.write(acknowledgement);
  };
  sender.on("data", ({ length }) => {
    for (receivedBytes += length; (written + 1) * record.length <= receivedBytes; written++) {
      for (const follower of followers) follower.write(record);
      writeSync(log, record, 0, record.length, (written % LOG_RECORDS) * record.length);
      if (followers.length === 0) acknowledgeUpTo(written + 1);
    }
  });
  for (const follower of followers) {
    let replicated = 0;
    follower.on("data", ({ length }) => {
      replicated += length;
      acknowledgeUpTo(replicated);
    });
  }
}
