// Writes container images in the format of `docker save`, which Docker and containerd can load without a registry.
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { buildImage } from "../deploy/image.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { shell } from "./part.ts";

export interface ImageContent {
  /** The `config` of an OCI image: its entrypoint, user, environment and so on. */
  readonly config: object;
  /** One directory for each layer, the lowest first. */
  readonly layers: readonly string[];
}

/** Builds deploy/Containerfile, as the deploy tier does. */
export async function keelsonImage(): Promise<ImageContent> {
  const { root } = await buildImage();
  const { config } = JSON.parse(readFileSync(path.join(root, "..", "image.json"), "utf8"));
  return { config, layers: [root] };
}

/** Writes one archive with all `images`, whose keys are their names with a tag. */
export async function writeImageArchive(file: string, images: Readonly<Record<string, ImageContent>>): Promise<void> {
  const directory = temporaryDirectory();
  const writeJson = (name: string, value: object) => writeFileSync(path.join(directory, name), JSON.stringify(value));
  const manifest: object[] = [];
  for (const [name, { config, layers }] of Object.entries(images)) {
    const digests: string[] = [];
    for (const layer of layers) digests.push(await addLayer(layer, directory));
    const rootfs = { type: "layers", diff_ids: digests.map((digest) => `sha256:${digest}`) };
    const configFile = `${manifest.length}.json`;
    writeJson(configFile, { architecture: "amd64", os: "linux", config, rootfs });
    manifest.push({ Config: configFile, RepoTags: [name], Layers: digests });
  }
  writeJson("manifest.json", manifest);
  await shell('tar -cf "$FILE" *', { cwd: directory, env: { FILE: path.resolve(file) } });
}

/** Packs `layer` into a file in `cwd`, which is named after its SHA-256 digest. Returns the digest. */
function addLayer(layer: string, cwd: string): Promise<string> {
  const script = `
    digest=$(tar --numeric-owner -C "$LAYER" -c . | tee layer | sha256sum | cut -c -64)
    mv layer "$digest" && echo "$digest"`;
  return shell(script, { cwd, env: { LAYER: path.resolve(layer) } });
}
