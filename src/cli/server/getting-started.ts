// The message that `keelson dev` prints when its cluster is ready: the members, and commands to try.

import { shellWords } from "../../base/index.ts";
import { type ClusterPlan, certificateFiles, type RunningMember, urlAt } from "../../server/dev/index.ts";
import { programName } from "../package.ts";

/** Returns the web UI's URL and example commands, using this cluster's ports and process IDs. */
export function gettingStartedText(plan: ClusterPlan, members: readonly RunningMember[]): string {
  const { hasTls } = plan;
  // Only three members tolerate a failure. The first one serves the web UI, and is the CLI's default endpoint.
  const victim = members[2];
  const tolerance = victim ? ". With all three endpoints, commands work while any one member is down" : "";
  const kill = victim
    ? `\n  kill -9 ${victim.pid ?? "PID"}     # ${victim.name} restarts; reads and writes continue`
    : "";
  const scheme = hasTls ? "https://" : "";
  const endpoints = members.map(({ clientPort }) => `${scheme}127.0.0.1:${clientPort}`).join(",");
  const keelson = programName();
  const table = members.map(
    ({ name, clientPort, pid }) => `  ${name}  ${urlAt(plan, clientPort).padEnd(23)}  process ${pid ?? "?"}`,
  );
  return `  See the cluster:  ${urlAt(plan, members[0]?.clientPort ?? 0)}/ui/
${hasTls ? browserCertificateHelp(plan) : ""}
${table.join("\n")}

Try in another terminal${tolerance}:
  export ETCDCTL_API=3 ETCDCTL_ENDPOINTS=${endpoints}
${hasTls ? certificateVariables(plan) : ""}  ${keelson} put greeting hello
  ${keelson} get greeting
  ${keelson} endpoint status -w table${kill}

etcdctl and other etcd clients work with these endpoints, too.
Ctrl-C stops all members. The next start continues with their data.`;
}

/** Explains how to give a browser the required client certificate. Browsers import only PKCS #12. */
function browserCertificateHelp({ directory }: ClusterPlan): string {
  const { caFile, certFile, keyFile } = certificateFiles(directory);
  const command = ["openssl", "pkcs12", "-export", "-passout", "pass:", "-in", certFile, "-inkey", keyFile];
  return `  The browser must first trust ${shellWords([caFile])} and import root.p12 (empty password):
    ${shellWords([...command, "-out", "root.p12"])}
`;
}

/** Returns `export` commands for the certificate paths, which work from any directory. */
function certificateVariables({ directory }: ClusterPlan): string {
  const { caFile, certFile, keyFile } = certificateFiles(directory);
  const files = { ETCDCTL_CACERT: caFile, ETCDCTL_CERT: certFile, ETCDCTL_KEY: keyFile };
  return Object.entries(files)
    .map(([name, file]) => `  export ${name}=${shellWords([file])}\n`)
    .join("");
}
