// Starts a Kubernetes cluster for one test file: the real control plane, and a fake kubelet.
import assert from "node:assert/strict";
import { messageOf } from "../../../src/base/index.ts";
import { skipWithout as skipWithoutRelease } from "../../releases/releases.ts";
import { eventually } from "../../support/eventually.ts";
import { type Outcome, runProgram } from "../../support/run-program.ts";
import { condaProgram, skipWithout } from "../../support/system-programs.ts";
import { type Image, skipWithoutImage } from "../image.ts";
import type { Api } from "./api.ts";
import { startControlPlane } from "./control-plane.ts";
import { Kubelet } from "./node/kubelet.ts";
import { PodNetwork } from "./node/network.ts";
import { Storage } from "./node/storage.ts";

/** The node controller is omitted, because the fake kubelet sends no heartbeats. */
const CONTROLLERS = [
  ...["statefulset", "job", "cronjob", "disruption", "endpointslice", "garbagecollector", "serviceaccount"],
  ...["persistentvolume-binder", "pvc-protection"],
];
const LOG_LINES_MAX = 30;
const COMMAND_TIMEOUT_MS = 280_000;

/** The `skip` option of a test. */
export function skipWithoutKubernetes(): string | false {
  const programs = ["helm", "kubectl", "kube-apiserver", "kube-controller-manager", "kube-scheduler"];
  return (
    skipWithoutImage() ||
    skipWithout(...programs, "etcd", "etcdctl", "rclone", "weed") ||
    skipWithoutRelease("59485f49")
  );
}

interface Job {
  readonly status: { readonly conditions?: readonly { readonly type: string; readonly message: string }[] };
}

export interface Kubernetes extends AsyncDisposable {
  readonly api: Api;
  readonly kubelet: Kubelet;
  readonly storage: Storage;
  /** The environment for Helm and kubectl. */
  readonly env: NodeJS.ProcessEnv;
  /** Rejects when the fake kubelet or a control plane process fails. */
  readonly failed: Promise<never>;
}

/** Starts the cluster. Call `enterOwnNetwork` first. */
export async function startKubernetes(image: Image): Promise<Kubernetes> {
  await using resources = new AsyncDisposableStack();
  const network = resources.use(await PodNetwork.create());
  const apiServerFlags = ["--disable-admission-plugins=TaintNodesByCondition"];
  const { server, api, env, failed, onFailure } = resources.use(
    await startControlPlane({ apiServerFlags, controllers: CONTROLLERS }),
  );
  const storage = new Storage(api);
  const { certificateFiles } = server;
  const kubelet = resources.use(new Kubelet({ api, image, network, storage, certificateFiles, onFailure }));
  network.serveNames(api);
  await Promise.all([storage.start(onFailure), kubelet.registerNodes()]);
  const owned = resources.move();
  return { api, kubelet, storage, env, failed, [Symbol.asyncDispose]: () => owned.disposeAsync() };
}

/** A namespace that enforces the restricted Pod Security Standard. Runs Helm and kubectl commands in it. */
export class Namespace {
  readonly kubernetes: Kubernetes;
  readonly name: string;

  private constructor(kubernetes: Kubernetes, name: string) {
    this.kubernetes = kubernetes;
    this.name = name;
  }

  static async create(kubernetes: Kubernetes, name: string): Promise<Namespace> {
    const { api } = kubernetes;
    const labels = { "pod-security.kubernetes.io/enforce": "restricted" };
    await api.call("POST", "/api/v1/namespaces", { metadata: { name, labels } });
    const account = `/api/v1/namespaces/${name}/serviceaccounts/default`;
    await Promise.race([eventually("the controllers run", () => api.call("GET", account)), kubernetes.failed]);
    return new Namespace(kubernetes, name);
  }

  run(program: "helm" | "kubectl", words: readonly string[], input = ""): Promise<Outcome> {
    const options = { input, env: this.kubernetes.env, inheritsEnv: false, timeoutMs: COMMAND_TIMEOUT_MS };
    return runProgram(condaProgram(program), [`--namespace=${this.name}`, ...words], options);
  }

  /** Resolves with the output of a command that must succeed. */
  async succeeds(program: "helm" | "kubectl", words: readonly string[], input = ""): Promise<string> {
    const { status, stdout, stderr } = await this.run(program, words, input);
    assert.equal(status, 0, `${program} ${words.join(" ")}\n${stderr}`);
    return stdout;
  }

  kubectl(...words: readonly string[]): Promise<string> {
    return this.succeeds("kubectl", words);
  }

  /** Runs a script of the manual that calls kubectl. It must succeed. */
  async paste(script: string): Promise<void> {
    const prelude = `kubectl() { '${condaProgram("kubectl")}' --namespace=${this.name} "$@"; }`;
    const options = { input: "", env: this.kubernetes.env, inheritsEnv: false };
    const words = ["-e", "-o", "pipefail", "-c", `${prelude}\n${script}`];
    const { status, stderr } = await runProgram("/bin/bash", words, options);
    assert.equal(status, 0, `${script}\n${stderr}`);
  }

  /** Waits until a Job has ended, and checks that it has succeeded. */
  async completes(job: string): Promise<void> {
    const resource = `/apis/batch/v1/namespaces/${this.name}/jobs/${job}`;
    const findEnd = async () => {
      const { status } = await this.kubernetes.api.call<Job>("GET", resource);
      return status.conditions?.find(({ type }) => type === "Complete" || type === "Failed") ?? false;
    };
    const end = await eventually(`the Job ${job} ends`, findEnd, { timeoutMs: COMMAND_TIMEOUT_MS });
    assert.equal(end.type, "Complete", `the Job ${job}: ${end.message}`);
  }

  /** Returns the output of a Job's last pod, even if the pod has been deleted. */
  logOf(job: string): string {
    const workers = this.kubernetes.kubelet.workersIn(this.name);
    return (
      workers.findLast(({ metadata }) => metadata.labels?.["job-name"] === job)?.log ?? assert.fail(`no Job ${job}`)
    );
  }

  /** Runs `action`, aborting if the cluster fails. Adds the pods' states and logs to any error. */
  async withDiagnostics(action: () => Promise<void>): Promise<void> {
    try {
      await Promise.race([action(), this.kubernetes.failed]);
    } catch (error) {
      const logs = this.kubernetes.kubelet.workersIn(this.name).map(({ metadata, log }) => {
        return `=== ${metadata.name} (${metadata.uid})\n${log.split("\n").slice(-LOG_LINES_MAX).join("\n")}`;
      });
      const state = await this.run("kubectl", ["get", "pods,jobs,persistentvolumeclaims", "--output=wide"]);
      const warnings = await this.run("kubectl", ["events", "--types=Warning"]);
      throw new Error([messageOf(error), state.stdout, warnings.stdout, ...logs].join("\n"), { cause: error });
    }
  }
}

/**
 * A test in a namespace of its own. `step` reports a part of it as a subtest, and rejects if that fails: the later
 * steps depend on it.
 */
export type Scenario = (
  namespace: Namespace,
  step: (name: string, action: () => Promise<void>) => Promise<void>,
) => Promise<void>;
