// The variables, arguments and mounts of a pod's container, from its spec and the objects that it refers to.
import assert from "node:assert/strict";
import { chmodSync, chownSync, mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { temporaryDirectory } from "../../../support/temporary-directory.ts";
import type { ContainerOptions, Mount } from "../../image.ts";
import { type Api, ApiError, type ApiObject, pathOf } from "../api.ts";
import { RESOLV_CONF } from "./network.ts";
import type { ContainerSpec, PodSpec } from "./pod-spec.ts";
import type { Storage } from "./storage.ts";

interface PodContext {
  readonly metadata: ApiObject["metadata"];
  readonly spec: PodSpec;
  readonly api: Api;
  readonly storage: Storage;
  /** The pod's emptyDir volumes by name. Each is added at its first use. */
  readonly emptyDirs: Map<string, string>;
}

interface Service extends ApiObject {
  readonly spec: { readonly clusterIP: string; readonly ports: readonly { readonly port: number }[] };
}

/** Reads secrets and ConfigMaps as they are now, so call it for each start. */
export async function containerOptionsOf(pod: PodContext, container: ContainerSpec): Promise<ContainerOptions> {
  const { securityContext, hostname = pod.metadata.name } = pod.spec;
  const { args, env: variables, envFrom, volumeMounts } = container;
  const { runAsUser: uid, runAsGroup: gid, fsGroup } = securityContext;
  assert.equal(fsGroup, gid, "supplementary groups are not implemented");

  const env = pod.spec.enableServiceLinks ? await serviceLinks(pod) : {};
  const expand = (text: string): string => text.replace(/\$\((\w+)\)/g, (whole, name: string) => env[name] ?? whole);
  for (const { secretRef } of envFrom)
    for (const [name, bytes] of await contentOf(pod, "secrets", secretRef)) env[name] = bytes.toString();
  for (const { name, value = "", valueFrom } of variables) {
    const text = valueFrom === undefined ? expand(value) : await referencedValue(pod, valueFrom);
    if (text !== undefined) env[name] = text;
  }

  const mounts: Mount[] = [{ source: RESOLV_CONF, target: RESOLV_CONF, readOnly: true }];
  for (const { name, mountPath, readOnly } of volumeMounts)
    mounts.push({ source: await directoryOf(pod, name), target: mountPath, readOnly });
  return { args: args.map(expand), env, mounts, hostname, user: { uid, gid } };
}

async function referencedValue(
  pod: PodContext,
  from: NonNullable<ContainerSpec["env"][number]["valueFrom"]>,
): Promise<string | undefined> {
  if ("fieldRef" in from) return fieldOf(pod, from.fieldRef.fieldPath);
  const [kind, reference] =
    "secretKeyRef" in from
      ? (["secrets", from.secretKeyRef] as const)
      : (["configmaps", from.configMapKeyRef] as const);
  const value = (await contentOf(pod, kind, reference)).get(reference.key)?.toString();
  assert.ok(value !== undefined || reference.optional, `${kind}/${reference.name} has no key ${reference.key}`);
  return value;
}

function fieldOf({ metadata }: PodContext, fieldPath: string): string {
  if (fieldPath === "metadata.name") return metadata.name;
  if (fieldPath === "metadata.namespace") return metadata.namespace;
  const [, map, key = ""] = /^metadata\.(labels|annotations)\['(.*)'\]$/.exec(fieldPath) ?? [];
  assert.ok(map === "labels" || map === "annotations", `the field ${fieldPath} is not implemented`);
  return metadata[map]?.[key] ?? "";
}

/** Two of the variables that a kubelet sets for each Service. */
async function serviceLinks({ api, metadata }: PodContext): Promise<Record<string, string>> {
  const resource = `/api/v1/namespaces/${metadata.namespace}/services`;
  const { items } = await api.call<{ readonly items: readonly Service[] }>("GET", resource);
  const links = items.flatMap(({ metadata: { name }, spec: { clusterIP, ports } }) => {
    const prefix = name.toUpperCase().replaceAll("-", "_");
    if (clusterIP === "None") return [];
    return [
      [`${prefix}_SERVICE_HOST`, clusterIP],
      [`${prefix}_PORT`, `tcp://${clusterIP}:${ports[0]?.port}`],
    ];
  });
  return Object.fromEntries(links);
}

async function directoryOf(pod: PodContext, name: string): Promise<string> {
  const volume = pod.spec.volumes.find((one) => one.name === name) ?? assert.fail(`no volume ${name}`);
  const { fsGroup } = pod.spec.securityContext;
  const giveToGroup = (file: string, mode: number): string => {
    chownSync(file, 0, fsGroup);
    chmodSync(file, mode);
    return file;
  };
  if ("persistentVolumeClaim" in volume) {
    const claim = { namespace: pod.metadata.namespace, name: volume.persistentVolumeClaim.claimName };
    return giveToGroup(await pod.storage.directoryOf(claim), 0o2775);
  }
  if ("emptyDir" in volume) {
    const directory = pod.emptyDirs.get(name) ?? giveToGroup(temporaryDirectory(), 0o2777);
    pod.emptyDirs.set(name, directory);
    return directory;
  }
  const [content, { defaultMode }] =
    "secret" in volume
      ? [await secretFiles(pod, volume.secret), volume.secret]
      : [await contentOf(pod, "configmaps", volume.configMap), volume.configMap];
  const directory = temporaryDirectory();
  for (const [relativePath, bytes] of content) {
    const file = path.join(directory, relativePath);
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, bytes);
    giveToGroup(file, defaultMode | 0o440);
  }
  return giveToGroup(directory, 0o755);
}

/** The files of a secret volume by path: the keys that `items` lists, or else every key under its own name. */
async function secretFiles(
  pod: PodContext,
  { secretName, items, optional }: Extract<PodSpec["volumes"][number], { secret: unknown }>["secret"],
): Promise<ReadonlyMap<string, Buffer>> {
  const content = await contentOf(pod, "secrets", { name: secretName, optional });
  if (items.length === 0) return content;
  const files = new Map<string, Buffer>();
  for (const item of items) {
    const bytes = content.get(item.key);
    assert.ok(bytes !== undefined || optional, `secrets/${secretName} has no key ${item.key}`);
    if (bytes !== undefined) files.set(item.path, bytes);
  }
  return files;
}

async function contentOf(
  { api, metadata: { namespace } }: PodContext,
  kind: "secrets" | "configmaps",
  { name, optional = false }: { readonly name: string; readonly optional?: boolean },
): Promise<ReadonlyMap<string, Buffer>> {
  const resource = pathOf(kind, { namespace, name });
  const { data = {} } = await api
    .call<{ readonly data?: Readonly<Record<string, string>> }>("GET", resource)
    .catch((error: unknown) => {
      if (optional && error instanceof ApiError && error.status === 404) return { data: {} };
      throw error;
    });
  const encoding = kind === "secrets" ? "base64" : "utf8";
  return new Map(Object.entries<string>(data).map(([key, text]) => [key, Buffer.from(text, encoding)]));
}
