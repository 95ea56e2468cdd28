// A Kubernetes control plane: the real API server with Keelson as its store, and the real controllers and scheduler.
import { KubeApiServer } from "../../etcd/clients/kube-apiserver.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { RunningProgram } from "../../support/run-program.ts";
import { condaProgram } from "../../support/system-programs.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import { Api } from "./api.ts";

interface ControlPlaneOptions {
  readonly apiServerFlags: readonly string[];
  readonly controllers: readonly string[];
}

export interface ControlPlane extends AsyncDisposable {
  readonly server: KubeApiServer;
  readonly api: Api;
  /** The environment for Helm and kubectl. */
  readonly env: { readonly KUBECONFIG: string; readonly HOME: string };
  /** Rejects when a process of the control plane exits, or when `onFailure` is called. */
  readonly failed: Promise<never>;
  readonly onFailure: (error: unknown) => void;
}

export async function startControlPlane({ apiServerFlags, controllers }: ControlPlaneOptions): Promise<ControlPlane> {
  await using resources = new AsyncDisposableStack();
  const { promise: failed, reject: onFailure } = Promise.withResolvers<never>();
  failed.catch(() => {}); // it also rejects during the shutdown
  const store = resources.use(await Cluster.start({ product: "keelson" }));
  const server = resources.use(await KubeApiServer.start(store, apiServerFlags));
  const kubeconfig = server.writeKubeconfig();
  const run = (program: string, ...flags: readonly string[]): void => {
    const words = [`--kubeconfig=${kubeconfig}`, "--leader-elect=false", "--secure-port=0", ...flags];
    const running = resources.use(new RunningProgram(condaProgram(program), words, { inheritsEnv: false }));
    running.ended().then(() => onFailure(new Error(`${program} exited:\n${running.output}`)), onFailure);
  };
  const plugins = `--flex-volume-plugin-dir=${temporaryDirectory()}`; // avoids creating the default directory
  run("kube-controller-manager", `--controllers=${controllers}`, plugins);
  run("kube-scheduler");

  const owned = resources.move();
  const api = new Api(server, onFailure);
  const env = { KUBECONFIG: kubeconfig, HOME: temporaryDirectory() };
  return { server, api, env, failed, onFailure, [Symbol.asyncDispose]: () => owned.disposeAsync() };
}
