// Tests deploy/prometheus/alerts.yaml: evaluates the rules with promtool, and checks that a real member exports the
// metrics that they use.
import assert from "node:assert/strict";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { parse, stringify } from "yaml";
import * as z from "zod";
import * as proto from "../../src/protocol/etcd/proto/index.ts";
import { Cluster } from "../support/cluster/cluster.ts";
import { freePorts } from "../support/cluster/ports.ts";
import { eventually } from "../support/eventually.ts";
import { ROOT } from "../support/repository.ts";
import { runProgram } from "../support/run-program.ts";
import { skipWithout } from "../support/system-programs.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { Channel } from "../support/wire/channel.ts";
import { callRpc } from "../support/wire/rpcs.ts";

const RULES = path.join(ROOT, "deploy", "prometheus", "alerts.yaml");
const CASES = path.join(import.meta.dirname, "alert-cases.yaml");

/** Prometheus adds these to every series, and `up` to every target. */
const TARGET_LABELS = ["cluster", "job", "namespace", "instance"];

/** Metrics whose series appear only some time after startup. */
const LATE_METRICS = [
  "etcd_debugging_server_alarms",
  "etcd_network_active_peers",
  "etcd_network_peer_round_trip_time_seconds_count",
];

const ruleSchema = z.object({
  alert: z.string(),
  expr: z.string(),
  annotations: z.object({ summary: z.string(), description: z.string().optional() }),
});
const rules = z
  .object({ groups: z.array(z.object({ rules: z.array(ruleSchema) })) })
  .parse(parse(readFileSync(RULES, "utf8")))
  .groups.flatMap((group) => group.rules);

/** A series, or a selector. A selector's value may list alternatives: `a|b`. */
interface Series {
  readonly name: string;
  readonly labels: ReadonlyMap<string, string>;
}

test("promtool accepts the alerting rules, and their test cases pass", { skip: skipWithout("promtool") }, async () => {
  for (const words of [
    ["check", "rules", "--lint-fatal", RULES],
    ["test", "rules", copyCasesAndRules()],
  ]) {
    const { status, stdout, stderr } = await runProgram("promtool", words);
    assert.equal(status, 0, stdout + stderr);
  }
});

test("every alert has a firing test case, a non-firing test case, and a description", () => {
  const caseSchema = z.object({ alertname: z.string(), exp_alerts: z.array(z.unknown()) });
  const cases = z
    .object({ tests: z.array(z.object({ alert_rule_test: z.array(caseSchema) })) })
    .parse(parse(readFileSync(CASES, "utf8")))
    .tests.flatMap((group) => group.alert_rule_test);
  const names = new Set(rules.map(({ alert }) => alert));
  for (const fires of [true, false]) {
    const covered = cases.filter(({ exp_alerts: alerts }) => alerts.length > 0 === fires);
    assert.deepEqual(new Set(covered.map(({ alertname }) => alertname)), names);
  }
  for (const { alert, annotations } of rules) assert.ok(annotations.description, `${alert} has no description`);
});

test("a member exports every metric, label and label value that the alerting rules use", async () => {
  await using cluster = await Cluster.create({ product: "keelson", size: 3, secure: true });
  const urls = (await freePorts(cluster.members.length)).map((port) => `http://127.0.0.1:${port}`);
  for (const [index, url] of urls.entries()) cluster.member(index).addFlags("--listen-metrics-urls", url);
  await cluster.startMembers();
  for (const alarm of [proto.AlarmType.NOSPACE, proto.AlarmType.CORRUPT])
    await eventually("the alarm is raised", () => raiseAlarm(cluster.member(0).clientUrl, alarm));

  for (const url of urls) {
    // KeelsonPeerUnreachable relies on followers being connected to each other, too.
    const served = await eventually(`${url} has both alarms, and has measured both peers`, async () => {
      const series = seriesIn(await (await fetch(`${url}/metrics`)).text());
      const isTwice = (metric: string): boolean => series.filter(({ name }) => name === metric).length === 2;
      return LATE_METRICS.every(isTwice) && series;
    });
    // kube-state-metrics serves the metrics of CronJobs.
    for (const rule of rules.filter(({ expr }) => !expr.includes("kube_cronjob_"))) assertServed(rule, served);
  }
});

/**
 * Copies the cases and the rules to a temporary directory, and returns the path of the cases. The copied rules have no
 * descriptions, because promtool would require every case to repeat them.
 */
function copyCasesAndRules(): string {
  const directory = temporaryDirectory();
  const omitDescription = (key: unknown, value: unknown): unknown => (key === "description" ? undefined : value);
  writeFileSync(path.join(directory, "alerts.yaml"), stringify(parse(readFileSync(RULES, "utf8"), omitDescription)));
  const cases = path.join(directory, "cases.yaml");
  copyFileSync(CASES, cases);
  return cases;
}

async function raiseAlarm(url: string, alarm: number): Promise<boolean> {
  const channel = await Channel.connect(url);
  const { ok } = await callRpc(channel, "Alarm", {
    action: proto.AlarmRequest_AlarmAction.ACTIVATE,
    memberID: 1n,
    alarm,
  });
  channel.close();
  return ok;
}

function assertServed({ alert, expr, annotations }: z.infer<typeof ruleSchema>, served: readonly Series[]): void {
  const selectors = seriesIn(expr);
  assert.notEqual(selectors.length, 0, alert);
  const names = expr.replaceAll(/{.*?}|by \(.*?\)/g, "{}").match(/\b(etcd|keelson|grpc)_\w+\b(?!{)/g);
  assert.equal(names, null, `${alert} selects a metric of every job`);

  const available = new Set(TARGET_LABELS);
  for (const { name, labels } of selectors.filter((selector) => selector.name !== "up")) {
    const candidates = served.filter((series) => series.name === name);
    assert.notEqual(candidates.length, 0, `${alert}: there is no ${name}`);
    for (const label of candidates[0]?.labels.keys() ?? []) available.add(label);
    for (const [label, values] of labels)
      for (const value of TARGET_LABELS.includes(label) ? [] : values.split("|")) {
        const isServed = candidates.some((series) => series.labels.get(label) === value);
        assert.ok(isServed, `${alert}: there is no ${name}{${label}="${value}"}`);
      }
  }
  const grouping = (expr.match(/(?<=by \().*?(?=\))/g) ?? []).flatMap((list) => list.split(", "));
  for (const label of [...grouping, ...(annotations.summary.match(/(?<=\$labels\.)\w+/g) ?? [])])
    assert.ok(available.has(label), `${alert}: there is no label ${label}`);
}

/** The series of a scrape, or the selectors of an expression. */
function seriesIn(text: string): readonly Series[] {
  return [...text.matchAll(/(\w+){(.*?)}|^(\w+)(?= [\d-])/gm)].map(([, name, labels = "", bare = ""]) => ({
    name: name ?? bare,
    labels: new Map([...labels.matchAll(/(\w+)=~?"(.*?)"/g)].map(([, label = "", value = ""]) => [label, value])),
  }));
}
