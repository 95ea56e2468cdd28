// A Helm release of deploy/chart, and the commands that docs/operate/kubernetes.md gives its operator.
import assert from "node:assert/strict";
import path from "node:path";
import { eventually } from "../../support/eventually.ts";
import { ROOT } from "../../support/repository.ts";
import type { Namespace } from "./kubernetes.ts";
import { isReady, type Pod } from "./node/pod-spec.ts";

export const CHART = path.join(ROOT, "deploy", "chart");
/**
 * The name of the release and its objects. With this name, Kubernetes' service link variables (ETCD_*) would look like
 * member flags.
 */
export const NAME = "etcd";

type Values = Readonly<Record<string, unknown>>;

export class Release {
  readonly namespace: Namespace;
  readonly #chart: string;

  constructor(namespace: Namespace, chart = CHART) {
    this.namespace = namespace;
    this.#chart = chart;
  }

  /** The pods of the StatefulSet. */
  get pods(): readonly Pod[] {
    const pods = this.namespace.kubernetes.kubelet.podsIn(this.namespace.name);
    return pods.filter(({ metadata }) => metadata.labels?.["app.kubernetes.io/component"] === "member");
  }

  get serviceHost(): string {
    return `${NAME}.${this.namespace.name}.svc.cluster.local`;
  }

  pod(number: number): Pod {
    return this.pods.find(({ metadata }) => metadata.name === `${NAME}-${number}`) ?? assert.fail(`no pod ${number}`);
  }

  /** Installs the chart, or upgrades it and keeps the other values. Resolves when Helm's hooks have run. */
  async apply(command: "install" | "upgrade", values: Values, ...flags: readonly string[]): Promise<void> {
    await this.namespace.succeeds("helm", wordsOf(command, this.#chart, flags), inputOf(values));
  }

  /** Asserts that the Helm command fails with `reason`, and resolves with its stderr. */
  async assertRefuses(command: "install" | "upgrade", values: Values, reason: RegExp): Promise<string> {
    const { status, stderr } = await this.namespace.run("helm", wordsOf(command, this.#chart, []), inputOf(values));
    assert.match(stderr, reason);
    assert.equal(status, 1);
    return stderr;
  }

  /** Waits until there are exactly `count` pods, all ready, and none of them one of `replaced`. */
  async ready(count: number, { replaced = [] }: { readonly replaced?: readonly Pod[] } = {}): Promise<void> {
    const isNew = (pod: Pod): boolean => !replaced.some(({ metadata }) => metadata.uid === pod.metadata.uid);
    await eventually(`${count} pods are ready`, () => {
      const { pods } = this;
      return pods.length === count && pods.every((pod) => isReady(pod) && isNew(pod));
    });
  }

  /** Deletes pods together with their claims. */
  async loseVolumes(...pods: readonly Pod[]): Promise<void> {
    const names = pods.map(({ metadata }) => metadata.name);
    await this.namespace.kubectl("delete", "pvc", "--wait=false", ...names.map((name) => `data-${name}`));
    await this.namespace.kubectl("delete", "pod", "--wait=false", ...names);
  }

  async uninstall(): Promise<void> {
    await this.namespace.succeeds("helm", ["uninstall", NAME]);
    await this.ready(0);
  }

  async deleteMemberClaims(): Promise<void> {
    const release = `app.kubernetes.io/instance=${NAME}`;
    await this.namespace.kubectl("delete", "jobs", `--selector=${release}`);
    await this.namespace.kubectl("delete", "pvc", `--selector=${release},app.kubernetes.io/component=member`);
  }
}

function wordsOf(command: "install" | "upgrade", chart: string, flags: readonly string[]): readonly string[] {
  return [command, NAME, chart, "--values=-", ...(command === "upgrade" ? ["--reuse-values"] : []), ...flags];
}

/** Serializes the values for Helm. `dnsCacheSeconds` is low because the test's DNS server has no cache. */
function inputOf(values: Values): string {
  return JSON.stringify({ fullnameOverride: NAME, dnsCacheSeconds: 2, ...values });
}
