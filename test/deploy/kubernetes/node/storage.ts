// A storage class whose volumes are directories. Like those of most clouds, it binds a claim only when the scheduler
// has placed its first pod.
import { chmodSync, mkdirSync } from "node:fs";
import path from "node:path";
import { temporaryDirectory } from "../../../support/temporary-directory.ts";
import { type Api, type ApiObject, pathOf } from "../api.ts";

const CLASS = "directories";

interface Claim extends ApiObject {
  readonly spec: { readonly accessModes: readonly string[]; readonly resources: { readonly requests: object } };
}

export class Storage {
  readonly #api: Api;
  /** The volume directories by claim UID, so that a recreated claim is empty. */
  readonly #directories = new Map<string, string>();

  constructor(api: Api) {
    this.#api = api;
  }

  async start(onFailure: (error: unknown) => void): Promise<void> {
    await this.#api.call("POST", "/apis/storage.k8s.io/v1/storageclasses", {
      metadata: { name: CLASS, annotations: { "storageclass.kubernetes.io/is-default-class": "true" } },
      provisioner: `keelson.test/${CLASS}`,
      volumeBindingMode: "WaitForFirstConsumer",
      allowVolumeExpansion: true,
    });
    this.#api.mirror<Claim>("/api/v1/persistentvolumeclaims", (claim) => void this.#provision(claim).catch(onFailure));
  }

  async directoryOf(claim: { readonly namespace: string; readonly name: string }): Promise<string> {
    const { metadata } = await this.#api.call<Claim>("GET", pathOf("persistentvolumeclaims", claim));
    const directory = this.#directories.get(metadata.uid);
    if (directory === undefined) throw new Error(`the claim ${claim.name} has no volume`);
    return directory;
  }

  async #provision({ metadata, spec }: Claim): Promise<void> {
    const { name, namespace, uid, annotations } = metadata;
    if (annotations?.["volume.kubernetes.io/selected-node"] === undefined || this.#directories.has(uid)) return;
    // Imitate a new file system, which is owned by root and contains lost+found.
    const directory = temporaryDirectory(`keelson-${name}-`);
    chmodSync(directory, 0o755);
    mkdirSync(path.join(directory, "lost+found"), { mode: 0o700 });
    this.#directories.set(uid, directory);
    await this.#api.call("POST", "/api/v1/persistentvolumes", {
      metadata: { name: `pvc-${uid}` },
      spec: {
        storageClassName: CLASS,
        accessModes: spec.accessModes,
        capacity: spec.resources.requests,
        claimRef: { name, namespace, uid },
        hostPath: { path: directory },
      },
    });
  }
}
