// A member in a thread of its own: it answers also while the program stands still. `workerData` counts, in shared memory: connections, and answers
// that are on their way after the first write.
import net from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { parentPort, workerData } from "node:worker_threads";
import { serveMember } from "../../api/memory-member.ts";

const counts: Int32Array = workerData;
const { member, address } = await serveMember();
const execute = member.execute.bind(member);
member.execute = async (command) => {
  await delay(50); // so that the program stands still when the answer comes
  return await execute(command);
};
const relay = net.createServer((near) => {
  Atomics.add(counts, 0, 1);
  const far = net.connect(Number(address.split(":")[1]), "127.0.0.1");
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
