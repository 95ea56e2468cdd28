// Runs the manual's `docker run` and deploy/compose.yaml under the guest's Docker engine. The image is built on the
// host and then loaded, because `docker build` would need a registry for its base image.
import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import path from "node:path";
import { messageOf } from "../../src/base/index.ts";
import { Section } from "../docs/manual/page.ts";
import { ROOT } from "../support/repository.ts";
import { GUEST_PROGRAMS, type Guest, prepareGuest, withGuest } from "./guest.ts";
import { keelsonImage, writeImageArchive } from "./image-archive.ts";
import { commandsOf, type Part, step, until } from "./part.ts";

const COMPOSE = "docker compose -f deploy/compose.yaml";
const PUBLISHED_PORTS = [2379, 22379, 32379];
const DIAGNOSTICS = `for container in $(docker ps --all --quiet); do
  docker inspect $container --format '{{.Name}} {{json .State}}'
  docker logs $container --tail=15
done`;

export const docker: Part = {
  programs: [...GUEST_PROGRAMS, "buildah"],
  prepare,
  test: () => withGuest({ diagnostics: DIAGNOSTICS }, test),
};

async function prepare(): Promise<void> {
  await prepareGuest();
  await writeImageArchive("files/image.tar", { "keelson:latest": await keelsonImage() });
  cpSync(path.join(ROOT, "deploy"), "files/deploy", { recursive: true });
}

async function test(guest: Guest): Promise<void> {
  await step("Docker loads the image", () => guest.run("systemctl start docker && docker load --input image.tar"));
  await testRun(guest);
  await testCompose(guest);
}

async function testRun(guest: Guest): Promise<void> {
  await step("the manual's docker run serves, with the default seccomp filter and cgroups v2", async () => {
    const [, run = "", put = ""] = commandsOf(new Section("install", "Run the image").next());
    await guest.run(run);
    await until("the member is ready or exits", () =>
      guest.run(`docker logs keelson 2>&1 | grep 'ready to serve' || ! docker top keelson`),
    );
    assert.equal(await guest.run("docker inspect keelson --format '{{.State.Status}}'"), "running");
    assert.equal(await until("the manual's put succeeds", () => guest.run(put)), "OK");
    assert.equal(await etcdctl(guest, 2379, "get greeting --print-value-only"), "hello");

    assert.match(await guest.run("docker info --format '{{.SecurityOptions}}'"), /name=seccomp,profile=builtin/);
    const pid = await guest.run("docker inspect keelson --format '{{.State.Pid}}'");
    assert.match(await guest.run(`cat /proc/${pid}/status`), /^Seccomp:\t2$/m);
    assert.equal(await guest.run(`cat /proc/${pid}/root/sys/fs/cgroup/memory.max`), String(2 ** 30)); // only in v2
  });

  await step("the container stops with status 0", async () => {
    assert.equal(await guest.run("docker stop --time=-1 keelson >/dev/null && docker wait keelson"), "0");
  });
}

async function testCompose(guest: Guest): Promise<void> {
  const [up = "", listMembers = ""] = commandsOf(new Section("install", "Run three members with Compose").next());
  /** Under emulation, a health check can time out. Compose then gives up, although the next check may succeed. */
  const startAll = async (): Promise<void> => {
    try {
      await guest.run(up);
    } catch (error) {
      if (!messageOf(error).includes("is unhealthy")) throw error;
      console.log("  up --wait reported an unhealthy member, and is repeated until it passes");
      await until("up --wait passes", () => guest.run(up));
    }
  };
  const memberIds = async (): Promise<Readonly<Record<string, string>>> => {
    const members = (await etcdctl(guest, 2379, "member list")).matchAll(/^(\w+), started, (\w+), .*, false$/gm);
    return Object.fromEntries(Array.from(members, ([, id, name]) => [name, id]));
  };
  /** A serializable read shows the data of the member behind the port. */
  const assertEveryMemberHasData = async (): Promise<void> => {
    for (const port of PUBLISHED_PORTS) {
      await etcdctl(guest, port, "get port/"); // waits until the member has caught up
      const values = await etcdctl(guest, port, "get --prefix port/ --consistency=s --print-value-only");
      assert.deepEqual(new Set(values.split("\n").map(Number)), new Set(PUBLISHED_PORTS));
    }
  };

  await step("Compose passes up --wait, and serves through the published ports", async () => {
    await startAll();
    assert.equal((await until("the members are listed", () => guest.run(listMembers))).match(/started/g)?.length, 3);
    for (const port of PUBLISHED_PORTS) await etcdctl(guest, port, `put port/${port} ${port}`);
    await assertEveryMemberHasData();
  });

  await step("a member whose volume was removed is repaired", async () => {
    const before = await memberIds();
    await guest.run(`${COMPOSE} rm --stop --force c && docker volume rm keelson_data-c`);
    await startAll();
    await assertEveryMemberHasData();
    const after = await until("c is a voter", () => memberIds().then((ids) => "c" in ids && ids));
    assert.notEqual(after["c"], before["c"]);
    assert.deepEqual(after, { ...before, c: after["c"] });
  });

  await step("the data survives down and up", async () => {
    const before = await memberIds();
    await guest.run(`${COMPOSE} down`);
    assert.equal(await guest.run(`${COMPOSE} ps --all --quiet`), "");
    await startAll();
    await assertEveryMemberHasData();
    assert.deepEqual(await memberIds(), before);
  });
}

/** Runs etcdctl in the guest, against a published port. */
function etcdctl(guest: Guest, port: number, command: string): Promise<string> {
  return guest.run(`etcdctl --endpoints=127.0.0.1:${port} --dial-timeout=1m --command-timeout=1m ${command}`);
}
