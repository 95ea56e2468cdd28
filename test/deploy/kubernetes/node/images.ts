// The container images available to the fake nodes. Only the current version is built. The other images are emulated by
// mounting different programs into it.
import assert from "node:assert/strict";
import path from "node:path";
import packageJson from "../../../../package.json" with { type: "json" };
import { checkOut, type Release } from "../../../releases/releases.ts";
import { runProgram } from "../../../support/run-program.ts";
import { condaProgram } from "../../../support/system-programs.ts";
import type { ContainerOptions } from "../../image.ts";

let released: Promise<string> | undefined;

/** A checkout of the release 0.2.0, with its programs bundled. */
export function releasedCheckout(): Promise<string> {
  released ??= bundledCheckout("59485f49");
  return released;
}

/** The options that run a container of the image `name`. */
export async function withImage(name: string, options: ContainerOptions): Promise<ContainerOptions> {
  const mounted = (sources: Readonly<Record<string, string>>) => [
    ...(options.mounts ?? []),
    ...Object.entries(sources).map(([target, source]) => ({ source, target, readOnly: true })),
  ];
  switch (name) {
    case `keelson:${packageJson.version}`:
      return options;
    case "keelson:0.2.0": {
      const checkout = await releasedCheckout();
      const mounts = mounted({
        "/opt/keelson/dist/programs": path.join(checkout, "dist", "programs"),
        "/opt/keelson/node_modules": path.join(checkout, "node_modules"), // the current image lacks lmdb
      });
      return { ...options, mounts };
    }
    case "docker.io/rclone/rclone:1.73.3":
      return {
        ...options,
        entrypoint: ["rclone"],
        mounts: mounted({ "/usr/local/bin/rclone": condaProgram("rclone") }),
      };
    default:
      return assert.fail(`the nodes have no image ${name}`);
  }
}

/** Checks out a release, and bundles its programs. */
export async function bundledCheckout(release: Release): Promise<string> {
  const checkout = checkOut(release);
  const { status, stderr } = await runProgram(process.execPath, ["scripts/bundle/main.mjs"], { cwd: checkout });
  assert.equal(status, 0, stderr);
  return checkout;
}
