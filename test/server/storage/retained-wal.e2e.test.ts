// The segments that a leader retains for a follower must not fill its disk.
import path from "node:path";
import { test } from "node:test";
import { PrivateVolume, withoutVolumes } from "../../support/private-volume.ts";
import { duringTransfer } from "../cluster/slow-join.ts";

test("a leader gives up the retention before it fills the volume of --wal-dir", { skip: withoutVolumes }, async (t) => {
  const volumeMib = 192;
  const { leader, link, write, catchUp } = await duringTransfer(t, {
    async prepare(members, resources) {
      const volume = resources.use(await PrivateVolume.create(volumeMib));
      members.leader.prefix = volume.prefix;
      members.leader.addFlags("--wal-dir", path.join(volume.directory, "wal"));
    },
  });
  await write(volumeMib + 32);
  await leader.logs(/"limit":"disk".*another snapshot/);
  link.bytesPerSecond = Number.POSITIVE_INFINITY;
  await catchUp();
});
