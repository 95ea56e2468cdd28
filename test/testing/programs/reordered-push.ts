// An agent pushes each configuration change to its proxy, without a version. A slow or retried push overwrites a newer one.
// Source: https://github.com/apolloconfig/agollo/issues/157
import type { Simulation } from "../../../src/testing/index.ts";
import { check, ignoreOutage, retry, sleep, think } from "./common.ts";

export async function scenario(sim: Simulation, isFixed: boolean): Promise<void> {
  const rollbacks: string[] = [];
  for (const zone of ["east", "west"]) {
    let current = { release: 0, revision: 0 };
    const configure = (release: number, revision = 0) => {
      if (revision < current.revision) return;
      if (release < current.release) rollbacks.push(zone);
      current = { release, revision };
    };
    const proxy = sim.service(`proxy-${zone}`, { configure }, { unreliable: true });
    sim.app(`agent-${zone}`, async ({ client }) => {
      const config = await retry(() => client.live("config/", { parse: Number }));
      const push = () => {
        const release = config.get("release") ?? 0;
        const { revision } = config;
        void retry(() => (isFixed ? proxy.configure(release, revision) : proxy.configure(release)));
      };
      config.onChange(push);
      push();
      for (;;) await sleep(60_000);
    });
  }
  const admin = sim.client();
  let isOpen = true;
  const chaos = sim.chaos(30_000).then(() => (isOpen = false));
  while (isOpen) {
    await admin.increment("config/release").catch(ignoreOutage);
    await think();
  }
  await chaos;
  await sim.sleep(10_000);
  check(rollbacks.length === 0, `proxy-${rollbacks[0]} returned to an older release`);
}
