// The report of an availability run, in Markdown.
import { etcdVersion } from "../../support/system-programs.ts";
import { casesNamed } from "./cases.ts";
import { VALUE } from "./load.ts";
import { type AvailabilityOptions, appliesTo, type CaseResult, problemsOf } from "./run.ts";
import { type ClientName, describeFailures } from "./verdict.ts";

export function availabilitySummary(results: readonly CaseResult[], options: AvailabilityOptions): string {
  const { product, keys, writesPerSecond, only } = options;
  const server = product === "etcd" ? `etcd ${etcdVersion()}` : "Keelson";
  const notRun = casesNamed(only).filter((each) => !appliesTo(product, each));
  return [
    `${server}, ${keys} keys of ${VALUE.length} bytes, up to ${writesPerSecond} writes per second.`,
    "Failed calls are those outside a failover or an alarm; the others are in parentheses.",
    "",
    "| case | seconds | failed etcdctl calls | failed Keelson client calls | broken watches and leases | result |",
    "|---|---:|---:|---:|---:|---|",
    ...results.map(row),
    "",
    ...results.flatMap(details),
    ...notRun.map(({ name }) => `- ${name}: not run, because it needs Keelson`),
  ].join("\n");
}

function row(result: CaseResult): string {
  const { allowed, asOnEtcd, violations } = result.verdict;
  const late = [...asOnEtcd, ...violations];
  const failedCalls = (name: ClientName): string => {
    const failed = late.filter(({ client, period }) => client === name && period !== undefined);
    return `${failed.length} (${allowed.filter(({ client }) => client === name).length}) of ${result.calls[name]}`;
  };
  const brokenStreams = late.filter(({ period }) => period === undefined).length;
  const outcome = problemsOf(result).length === 0 ? "passed" : "FAILED";
  const cells = [
    result.name,
    result.seconds.toFixed(0),
    failedCalls("etcdctl"),
    failedCalls("keelson"),
    brokenStreams,
    outcome,
  ];
  return `| ${cells.join(" | ")} |`;
}

function details(result: CaseResult): readonly string[] {
  const expected = describeFailures(result.verdict.asOnEtcd).map((line) => `${line} (expected with both products)`);
  return [...problemsOf(result), ...expected].map((line) => `- ${result.name}: ${line}`);
}
