// `keelson defrag`: returns unused disk space to the file system.
import type { Command } from "commander";
import { printable } from "../../../base/index.ts";
import { writeStderr, writeStdout } from "../../../platform/terminal/index.ts";
import { Maintenance } from "../../../protocol/etcd/proto/index.ts";
import { continueWhenOutputIsClosed } from "../../closed-output.ts";
import { callEachEndpoint, endpointsToQuery } from "../each-endpoint.ts";
import { DatabaseCommand, type DatabaseFlags } from "../session.ts";

export function defragCommand(): Command {
  return new DatabaseCommand("defrag")
    .description(
      "Returns the space freed by compaction to the file system, one member at a time. A member may respond " +
        "slowly during defragmentation.",
    )
    .option("--cluster", "defragment all members of the cluster, not only --endpoints", false)
    .sessionAction(async (session, flags: DatabaseFlags & { readonly cluster: boolean }) => {
      continueWhenOutputIsClosed();
      for (const endpoint of await endpointsToQuery(session, flags)) {
        const [result] = await callEachEndpoint([endpoint], session.flags, (connection) =>
          connection.unary(Maintenance.method.defragment, {}, session.write),
        );
        if (result !== undefined && "error" in result) {
          writeStderr(
            `Failed to defragment etcd member[${printable(endpoint)}] (${printable(result.error.message)})\n`,
          );
          process.exitCode = 1;
        } else writeStdout(`Finished defragmenting etcd member[${printable(endpoint)}]\n`);
      }
    });
}
