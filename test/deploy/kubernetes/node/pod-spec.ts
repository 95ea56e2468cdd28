// The pods that the fake kubelet can run. The schemas are strict: a field that it doesn't implement fails the test.
import * as z from "zod";
import type { ApiObject } from "../api.ts";

export interface Pod extends ApiObject {
  readonly spec: { readonly nodeName?: string };
  readonly status: {
    readonly phase: string;
    readonly podIP?: string;
    readonly containerStatuses?: readonly { readonly containerID?: string }[];
    readonly conditions?: readonly { readonly type: string; readonly status: string; readonly message?: string }[];
  };
}

/** A field that the scheduler or the API server handles, and that the kubelet can ignore. */
const elsewhere = z.unknown().optional();
/** A field that is accepted but has no effect. docs/internals/testing.md lists what is therefore untested. */
const notEnforced = z.unknown().optional();

const keyRef = z.strictObject({ name: z.string(), key: z.string(), optional: z.boolean().default(false) });
const variable = z.strictObject({
  name: z.string(),
  value: z.string().optional(),
  valueFrom: z
    .union([
      z.strictObject({ fieldRef: z.strictObject({ apiVersion: z.literal("v1"), fieldPath: z.string() }) }),
      z.strictObject({ configMapKeyRef: keyRef }),
      z.strictObject({ secretKeyRef: keyRef }),
    ])
    .optional(),
});

const probe = z.strictObject({
  httpGet: z.strictObject({ path: z.string(), port: z.string(), scheme: z.literal("HTTP") }),
  initialDelaySeconds: z.number().default(0),
  periodSeconds: z.number(),
  timeoutSeconds: z.number(),
  successThreshold: z.literal(1),
  failureThreshold: z.number(),
});

const container = z.strictObject({
  name: z.string(),
  image: z.string(),
  args: z.array(z.string()),
  env: z.array(variable).default([]),
  envFrom: z.array(z.strictObject({ secretRef: z.strictObject({ name: z.string() }) })).default([]),
  ports: z
    .array(z.strictObject({ name: z.string(), containerPort: z.number(), protocol: z.literal("TCP") }))
    .default([]),
  startupProbe: probe.optional(),
  livenessProbe: probe.optional(),
  readinessProbe: probe.optional(),
  volumeMounts: z
    .array(z.strictObject({ name: z.string(), mountPath: z.string(), readOnly: z.boolean().default(false) }))
    .default([]),
  // Every container of test/deploy/image.ts runs like this.
  securityContext: z.strictObject({
    allowPrivilegeEscalation: z.literal(false),
    readOnlyRootFilesystem: z.literal(true),
    capabilities: z.strictObject({ drop: z.tuple([z.literal("ALL")]) }),
  }),
  imagePullPolicy: notEnforced,
  resources: notEnforced,
  terminationMessagePath: notEnforced,
  terminationMessagePolicy: notEnforced,
});

const volume = z.union([
  z.strictObject({ name: z.string(), persistentVolumeClaim: z.strictObject({ claimName: z.string() }) }),
  z.strictObject({ name: z.string(), emptyDir: z.strictObject({}) }),
  z.strictObject({
    name: z.string(),
    secret: z.strictObject({
      secretName: z.string(),
      items: z.array(z.strictObject({ key: z.string(), path: z.string() })).default([]),
      defaultMode: z.number(),
      optional: z.boolean().default(false),
    }),
  }),
  z.strictObject({ name: z.string(), configMap: z.strictObject({ name: z.string(), defaultMode: z.number() }) }),
]);

export const podSpecSchema = z.strictObject({
  initContainers: z.array(container).default([]),
  containers: z.tuple([container]),
  volumes: z.array(volume).default([]),
  restartPolicy: z.enum(["Always", "Never"]),
  terminationGracePeriodSeconds: z.number(),
  hostname: z.string().optional(),
  enableServiceLinks: z.boolean(),
  dnsPolicy: z.literal("ClusterFirst"),
  automountServiceAccountToken: z.literal(false),
  securityContext: z.strictObject({
    runAsNonRoot: z.literal(true),
    runAsUser: z.number().positive(),
    runAsGroup: z.number(),
    fsGroup: z.number(),
    fsGroupChangePolicy: z.literal("OnRootMismatch").optional(),
    seccompProfile: notEnforced,
  }),
  affinity: elsewhere,
  nodeName: elsewhere,
  nodeSelector: elsewhere,
  preemptionPolicy: elsewhere,
  priority: elsewhere,
  schedulerName: elsewhere,
  serviceAccount: elsewhere,
  serviceAccountName: elsewhere,
  subdomain: elsewhere,
  tolerations: elsewhere,
});

export type PodSpec = z.infer<typeof podSpecSchema>;
export type ContainerSpec = z.infer<typeof container>;
export type Probe = z.infer<typeof probe>;

export function isReady({ metadata, status }: Pod): boolean {
  const ready = status.conditions?.find(({ type }) => type === "Ready");
  return ready?.status === "True" && metadata.deletionTimestamp === undefined;
}
