// Runs one pod for the fake kubelet: starts and restarts its container, runs its probes, reports its status, and
// terminates it.
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import * as z from "zod";
import type { Outcome } from "../../../support/run-program.ts";
import type { Container, ContainerOptions, Image } from "../../image.ts";
import { type Api, ApiError, pathOf } from "../api.ts";
import { containerOptionsOf } from "./container-options.ts";
import { withImage } from "./images.ts";
import type { PodNetwork, Sandbox } from "./network.ts";
import { type ContainerSpec, type Pod, type PodSpec, type Probe, podSpecSchema } from "./pod-spec.ts";
import type { Storage } from "./storage.ts";

const KILLED_STATUS = 137;
const RESTART_PAUSE_MS = 1000;

export interface NodeParts {
  readonly api: Api;
  readonly image: Image;
  readonly network: PodNetwork;
  readonly storage: Storage;
}

export class PodWorker {
  readonly metadata: Pod["metadata"];
  /** Resolves when the pod's last status is reported. */
  readonly finished: Promise<void>;
  readonly #spec: PodSpec;
  readonly #parts: NodeParts;
  /** Every container started so far, including init containers and restarts. */
  readonly #containers: Container[] = [];
  /** The killed containers. Their exit status does not reveal this, because unshare exits with 1 in that case. */
  readonly #killed = new Set<Container>();
  readonly #terminating = new AbortController();
  readonly #emptyDirs = new Map<string, string>();
  #options: ContainerOptions | undefined;
  #missing = "";

  /** Starts the pod. Throws if its spec has anything that isn't implemented. */
  constructor({ metadata, spec }: Pod, parts: NodeParts) {
    const { data, error } = podSpecSchema.safeParse(spec);
    if (data === undefined) throw new Error(`cannot run the pod ${metadata.name}:\n${z.prettifyError(error)}`);
    assert.ok(data.restartPolicy === "Never" || data.initContainers.length === 0, "init containers never restart here");
    this.metadata = metadata;
    this.#spec = data;
    this.#parts = parts;
    this.finished = this.#run();
  }

  get log(): string {
    return this.#containers.map(({ output }) => output).join("--- next container\n") || this.#missing;
  }

  /** Like `kubectl exec`, but in a second container with the same network, variables and mounts. */
  exec(...entrypoint: readonly string[]): Promise<Outcome> {
    return this.#parts.image.run({ ...this.#options, entrypoint, args: [] });
  }

  /** Kills the container, as the kernel does when it is out of memory. */
  kill(): void {
    const container = this.#containers.at(-1);
    if (container === undefined) return;
    this.#killed.add(container);
    container.kill("SIGKILL");
  }

  /** Stops the container, and then removes the pod's object. Further calls can only shorten the grace period. */
  async terminate(graceSeconds: number): Promise<void> {
    const isFirst = !this.#terminating.signal.aborted;
    this.#terminating.abort();
    await this.#stopContainer({ graceSeconds, isSignalled: !isFirst });
    await this.finished;
    const options = { gracePeriodSeconds: 0, preconditions: { uid: this.metadata.uid } };
    if (isFirst) await this.#parts.api.call("DELETE", pathOf("pods", this.metadata), options).catch(ignoreIfGone);
  }

  async #run(): Promise<void> {
    const { signal } = this.#terminating;
    await using sandbox = await this.#parts.network.addSandbox();
    if (!(await this.#initialize(sandbox))) return this.#report({ phase: "Failed" });
    const addresses = { podIP: sandbox.address, podIPs: [{ ip: sandbox.address }] };
    let exitCode = KILLED_STATUS;
    for (;;) {
      const container = await this.#start(this.#spec.containers[0], sandbox);
      if (container === undefined) break;
      await this.#report({ phase: "Running", ...addresses, ...this.#stateOf({ running: {} }) });
      await this.#supervise(container, sandbox.address);
      exitCode = this.#killed.has(container) ? KILLED_STATUS : ((await container.ended()) ?? KILLED_STATUS);
      if (this.#spec.restartPolicy === "Never" || signal.aborted) break;
      await this.#report(this.#stateOf({ terminated: { exitCode } }));
      await delay(RESTART_PAUSE_MS);
    }
    const phase = exitCode === 0 ? "Succeeded" : "Failed";
    await this.#report({ phase, ...this.#stateOf({ terminated: { exitCode } }) });
  }

  /** Runs the init containers in order. Resolves with false as soon as one fails. */
  async #initialize(sandbox: Sandbox): Promise<boolean> {
    for (const spec of this.#spec.initContainers) {
      const container = await this.#start(spec, sandbox);
      if ((await container?.ended()) !== 0) return false;
    }
    return true;
  }

  /**
   * Starts a container. Like a real kubelet, it waits if a Secret or ConfigMap is missing, which happens because an
   * uninstall deletes them before the pod. Resolves with undefined if the pod is terminating.
   */
  async #start(spec: ContainerSpec, sandbox: Sandbox): Promise<Container | undefined> {
    const { signal } = this.#terminating;
    const pod = { ...this.#parts, metadata: this.metadata, spec: this.#spec, emptyDirs: this.#emptyDirs };
    while (!signal.aborted) {
      try {
        const options = await withImage(spec.image, await containerOptionsOf(pod, spec));
        if (signal.aborted) break;
        this.#options = { ...options, network: sandbox.namespace };
        const container = this.#parts.image.start(this.#options);
        this.#containers.push(container);
        return container;
      } catch (error) {
        if (!(error instanceof ApiError && error.status === 404)) throw error;
        this.#missing = error.message;
        await delay(RESTART_PAUSE_MS);
      }
    }
    return undefined;
  }

  /** Runs the probes until the container has exited. */
  async #supervise(container: Container, address: string): Promise<void> {
    const [{ startupProbe, livenessProbe, readinessProbe }] = this.#spec.containers;
    const exited = new AbortController();
    const ended = container.ended().finally(() => exited.abort());
    const verdictsOf = (probe: Probe | undefined): AsyncIterable<boolean> | readonly boolean[] =>
      probe === undefined ? [true] : verdicts(probe, this.#urlOf(probe, address), exited.signal);
    const restart = (): Promise<void> =>
      this.#stopContainer({ graceSeconds: this.#spec.terminationGracePeriodSeconds });
    const followLiveness = async (): Promise<void> => {
      for await (const isAlive of verdictsOf(livenessProbe)) if (!isAlive) await restart();
    };
    const followReadiness = async (): Promise<void> => {
      for await (const isReady of verdictsOf(readinessProbe))
        await this.#report(this.#stateOf({ running: {} }, isReady));
    };
    for await (const hasStarted of verdictsOf(startupProbe)) {
      await (hasStarted ? Promise.all([followLiveness(), followReadiness()]) : restart());
      break;
    }
    await ended;
  }

  async #stopContainer({ graceSeconds, isSignalled = false }: { graceSeconds: number; isSignalled?: boolean }) {
    const container = this.#containers.at(-1);
    if (container === undefined || container.hasEnded) return;
    if (!isSignalled) container.kill("SIGTERM");
    const timer = setTimeout(() => this.kill(), graceSeconds * 1000);
    await container.ended().finally(() => clearTimeout(timer));
  }

  #urlOf({ httpGet }: Probe, address: string): string {
    const port = this.#spec.containers[0].ports.find(({ name }) => name === httpGet.port);
    assert.ok(port, `the pod ${this.metadata.name} has no port ${httpGet.port}`);
    return `http://${address}:${port.containerPort}${httpGet.path}`;
  }

  #stateOf(state: { readonly running: object } | { readonly terminated: object }, ready = false): object {
    const [{ name, image }] = this.#spec.containers;
    const lastTransitionTime = new Date().toISOString();
    const restartCount = Math.max(0, this.#containers.length - this.#spec.initContainers.length - 1);
    return {
      conditions: [{ type: "Ready", status: ready ? "True" : "False", lastTransitionTime }],
      containerStatuses: [{ name, image, ready, state, restartCount }],
    };
  }

  async #report(status: object): Promise<void> {
    const patch = { metadata: { uid: this.metadata.uid }, status };
    await this.#parts.api.call("PATCH", `${pathOf("pods", this.metadata)}/status`, patch).catch(ignoreIfGone);
  }
}

/** The changes of a probe's verdict: true after a success, false after `failureThreshold` failures in a row. */
async function* verdicts(probe: Probe, url: string, signal: AbortSignal): AsyncGenerator<boolean> {
  let [verdict, failures]: [boolean | undefined, number] = [undefined, 0];
  await delay(probe.initialDelaySeconds * 1000, undefined, { signal }).catch(() => {});
  while (!signal.aborted) {
    const limit = AbortSignal.any([signal, AbortSignal.timeout(probe.timeoutSeconds * 1000)]);
    const answer = fetch(url, { signal: limit }).then((response) => response.text().then(() => response.ok));
    failures = (await answer.catch(() => false)) ? 0 : failures + 1;
    const isDecisive = failures === 0 || failures >= probe.failureThreshold;
    if (isDecisive && !signal.aborted && verdict !== (failures === 0)) {
      verdict = failures === 0;
      yield verdict;
    }
    await delay(probe.periodSeconds * 1000, undefined, { signal }).catch(() => {});
  }
}

/** Rethrows the error unless the pod was deleted or replaced by another with the same name. */
function ignoreIfGone(error: unknown): void {
  const isGone =
    error instanceof ApiError && ([404, 409].includes(error.status) || /metadata\.uid/.test(error.message));
  if (!isGone) throw error;
}
