// The chart's values under `helm template`: what is refused, and what depends on them.
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { parseAllDocuments } from "yaml";
import { checkOut, skipWithout as skipWithoutRelease } from "../../releases/releases.ts";
import { ROOT } from "../../support/repository.ts";
import { type Outcome, runKeelson, runProgram } from "../../support/run-program.ts";
import { condaProgram, skipWithout } from "../../support/system-programs.ts";

function render(values: string, checkout = ROOT): Promise<Outcome> {
  const words = ["template", "db", "deploy/chart", `--set=${values}`];
  return runProgram(condaProgram("helm"), words, { cwd: checkout, input: "", env: { KUBECONFIG: "/dev/null" } });
}

async function objectOf(kind: string, values: string, checkout = ROOT) {
  const { stdout, stderr } = await render(values, checkout);
  const objects = parseAllDocuments(stdout).map((document) => document.toJS());
  return objects.find((object) => object?.kind === kind) ?? assert.fail(`no ${kind}: ${stderr}`);
}

describe("the chart's values", { skip: skipWithout("helm") }, () => {
  const root = "auth.users.root.password.secret=s,auth.users.root.password.key=k";
  for (const [values, reason] of [
    ["replicaCount=5", /'replicaCount' not allowed/],
    ["backup.shedule=x", /'shedule' not allowed/],
    ["fullnameOverride=db.prod", /db.prod is not valid for a Service/],
    ["fullnameOverride=1db", /1db is not valid for a Service/],
    ["replicas=-1", /replicas.*minimum/],
    ["flags.initial-cluster-state=new", /initial-cluster-state/],
    ["flags.force-new-cluster=true", /force-new-cluster/],
    ["clients.requireCertificate=true", /needs clients.tlsSecret/],
    ["auth.users.ann.roles={root}", /needs auth.users.root.password/],
    [`${root},auth.users.ann.roles={app}`, /role app, which is missing/],
    ["backup.survivor=0", /needs an upgrade with replicas=0/],
    ["restore.bumpRevision=5", /needs restore.file/],
    ["restore.file=latest", /A restore needs `helm install`/],
  ] as const)
    test(`${values} is refused`, async () => {
      const { status, stderr } = await render(values);
      assert.match(stderr, reason);
      assert.equal(status, 1);
    });

  test("by default there are three members, of this version's image", async () => {
    const { spec } = await objectOf("StatefulSet", "");
    const version = (await runKeelson(["--version"])).stdout.trim();
    assert.deepEqual([spec.replicas, spec.template.spec.containers[0].image], [3, `keelson:${version}`]);
  });

  test("an upgrade changes no immutable field of the StatefulSet", {
    skip: skipWithoutRelease("59485f49"),
  }, async () => {
    const immutableFields = async (checkout: string) => {
      const { metadata, spec } = await objectOf("StatefulSet", "ipv6=false", checkout);
      return [metadata.name, spec.selector, spec.serviceName, spec.podManagementPolicy, spec.volumeClaimTemplates];
    };
    assert.deepEqual(await immutableFields(ROOT), await immutableFields(checkOut("59485f49")));
  });

  test("two restarts in a row outlast the caches of DNS", async () => {
    const delayWith = async (values: string): Promise<number> =>
      (await objectOf("StatefulSet", values)).spec.template.spec.containers[0].readinessProbe.initialDelaySeconds;
    assert.deepEqual(await Promise.all(["", "dnsCacheSeconds=5", "dnsCacheSeconds=0"].map(delayWith)), [15, 3, 0]);
  });

  test("with ipv6, all three ports listen on [::]", async () => {
    const { args } = (await objectOf("StatefulSet", "ipv6=true")).spec.template.spec.containers[0];
    assert.deepEqual(args.join(" ").match(/--listen-\S+/g), [
      "--listen-client-urls=http://[::]:2379",
      "--listen-peer-urls=https://[::]:2380",
      "--listen-metrics-urls=http://[::]:2381",
    ]);
  });

  test("the PodMonitor selects the members' metrics port, under a job that the alert rules match", async () => {
    const { metadata, spec } = await objectOf(
      "PodMonitor",
      "metrics.podMonitor.enabled=true,metrics.podMonitor.labels.a=b,fullnameOverride=db",
    );
    const { template } = (await objectOf("StatefulSet", "")).spec;
    assert.partialDeepStrictEqual(spec.podMetricsEndpoints[0].relabelings, [
      { targetLabel: "job", replacement: "keelson/db" },
    ]);
    assert.equal(metadata.labels.a, "b");
    assert.deepEqual(spec.selector.matchLabels, template.metadata.labels);
    assert.partialDeepStrictEqual(template.spec.containers[0].ports, [{ name: spec.podMetricsEndpoints[0].port }]);
  });
});
