// An unprivileged member starts and restarts on data directories as installers, volumes and operators leave them.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { chmodSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { read, write } from "../../support/cluster/auto-cluster.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";

const [USER, GROUP, VOLUME_GROUP] = [4321, 4321, 8765];
/** The capability lets the user read this checkout wherever it is, but permits no writes. */
const AS_USER = [
  ...["setpriv", `--reuid=${USER}`, `--regid=${GROUP}`, `--groups=${VOLUME_GROUP}`],
  ...["--inh-caps=+dac_read_search", "--ambient-caps=+dac_read_search"],
];

/** Shell commands that create `data`, and that change it between two starts. */
const DIRECTORIES: Readonly<Record<string, { readonly create: string; readonly remount?: string }>> = {
  "is group-writable": { create: `install -d -o ${USER} -g ${GROUP} -m 775 data` },
  "has the setgid bit": { create: `install -d -o ${USER} -g ${VOLUME_GROUP} -m 2770 data` },
  // This is what Kubernetes does for fsGroup.
  "belongs to root, with access for a group": {
    create: `install -d -o 0 -g ${VOLUME_GROUP} -m 2775 data; install -d -m 700 data/lost+found`,
    remount: `chgrp -R ${VOLUME_GROUP} data; chmod -R g+rwX data`,
  },
  "is behind a symbolic link": { create: `install -d -o ${USER} -m 700 volume; ln -s volume data` },
};

const skip = process.geteuid?.() !== 0 && "needs root";

for (const [description, { create, remount = "" }] of Object.entries(DIRECTORIES)) {
  test(`a member works in a data directory that ${description}`, { skip }, async () => {
    const parent = temporaryDirectory();
    chmodSync(parent, 0o755);
    execFileSync("sh", ["-ec", create], { cwd: parent });
    await using cluster = await Cluster.create({ product: "keelson" });
    const member = cluster.member(0);
    member.prefix = AS_USER;
    member.addFlags("--data-dir", path.join(parent, "data"));
    await cluster.startMembers();
    await write(member, "key", "value");
    assert.equal(await member.stop(), 0, member.log);

    execFileSync("sh", ["-ec", remount], { cwd: parent });
    await cluster.startMembers();
    assert.equal(await read(member, "key"), "value");
    await write(member, "key", "after the restart");
    assert.equal(await member.stop(), 0, member.log);
  });
}
