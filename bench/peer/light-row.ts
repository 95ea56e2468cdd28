// Light use: occasional puts on a new cluster, which leave its code cold and its processors idle in between.
import { setTimeout as delay } from "node:timers/promises";
import { Cluster, type ClusterOptions } from "../../test/support/cluster/cluster.ts";
import { encodePut, keyOf, METHODS } from "./requests.ts";
import { answered, connectTo } from "./throughput.ts";

export const LIGHT_PUTS_PER_SECOND = 10;

/** Starts three members, and returns the latency of each put at the leader, in ms. Throws if a put fails. */
export async function measureLightUse(options: ClusterOptions, seconds: number): Promise<readonly number[]> {
  await using cluster = await Cluster.start({ ...options, size: 3 });
  const [connection] = await connectTo(cluster, 1);
  if (connection === undefined) throw new Error("no connection");
  const latencies: number[] = [];
  try {
    for (let number = 0; number < LIGHT_PUTS_PER_SECOND * seconds; number++) {
      const request = encodePut(keyOf(number));
      const interval = delay(1000 / LIGHT_PUTS_PER_SECOND);
      const begin = performance.now();
      const ok = await new Promise<boolean>((resolve) => connection.call(METHODS.put, request, answered(resolve)));
      if (!ok) throw new Error("a put failed");
      latencies.push(performance.now() - begin);
      await interval;
    }
  } finally {
    connection.close();
  }
  return latencies;
}
