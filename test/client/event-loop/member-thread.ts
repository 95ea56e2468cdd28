// Runs a member in a worker thread, so that it responds while the test's event loop is stalled. `workerData` is shared
// memory with two counters: connections, and responses sent after the first write.
import net from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { parentPort, workerData } from "node:worker_threads";
import type { Member } from "../../../src/db/api/index.ts";
import { serveMember } from "../../support/memory-host.ts";

const counts: Int32Array = workerData;
const served = await serveMember();
const member: Member = served.member;
const execute = member.execute.bind(member);
member.execute = async (command) => {
  await delay(50); // so that the response arrives during the stall
  return await execute(command);
};
const relay = net.createServer((near) => {
  Atomics.add(counts, 0, 1);
  const far = net.connect(Number(served.address.split(":")[1]), "127.0.0.1");
  near.on("error", () => far.destroy());
  near.pipe(far);
  far.on("data", (bytes) => {
    const isAnswer = member.watchable.store.revision > 1;
    near.write(bytes, () => {
      if (isAnswer) Atomics.add(counts, 1, 1);
      Atomics.notify(counts, 1);
    });
  });
});
relay.listen(0, "127.0.0.1", () => parentPort?.postMessage(relay.address()));
