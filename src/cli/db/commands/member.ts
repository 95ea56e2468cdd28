// `keelson member`: lists and changes the cluster's members.
import { Command, InvalidArgumentError } from "commander";
import { writeStderr } from "../../../platform/terminal/index.ts";
import { Cluster } from "../../../protocol/etcd/proto/index.ts";
import { manualPage, programName } from "../../package.ts";
import {
  initialClusterOf,
  memberAddedRendering,
  memberPromotedRendering,
  memberRemovedRendering,
  membersRendering,
  memberUpdatedRendering,
} from "../output/member-renderings.ts";
import { DatabaseCommand, type DatabaseFlags } from "../session.ts";
import { hexId } from "../values.ts";
import { trimCommand } from "./member-trim.ts";

interface PeerUrlsFlag {
  readonly peerUrls: readonly string[];
}

const ID = "member ID in hexadecimal, as shown by `keelson member list`";
const PEER_URLS = "comma-separated URLs that other members use to connect to this member";

const HELP = `
To replace a failed member, remove it before you add the new member.
Documentation: ${manualPage("operate/membership")}`;

const ADD_HELP = `
The complete command that starts the new member is printed to standard error.
Standard output matches etcdctl: four environment variables, without "export"
and without the listen addresses.

Example:
  keelson member add d --peer-urls http://10.0.0.4:2380`;

export function memberCommand(): Command {
  return new Command("member")
    .description("Lists and changes the members of the cluster.")
    .addHelpText("after", HELP)
    .addCommand(listCommand())
    .addCommand(addCommand())
    .addCommand(removeCommand())
    .addCommand(trimCommand())
    .addCommand(updateCommand())
    .addCommand(promoteCommand());
}

function listCommand(): Command {
  return new DatabaseCommand("list")
    .summary("list the members")
    .description(
      "Lists each member's ID, status, name, peer URLs and client URLs, and whether the member is a learner.",
    )
    .sessionAction(async ({ connection, read, print }) => {
      print(membersRendering(await connection.unary(Cluster.method.memberList, { linearizable: true }, read)));
    });
}

function addCommand(): Command {
  return new DatabaseCommand("add")
    .summary("register a new member before you start it")
    .description(
      "Adds a member to the cluster and prints the command that starts it. The new member becomes a voter after " +
        "it has caught up with the leader.",
    )
    .argument("<name>", "name of the new member")
    .requiredOption("--peer-urls <list>", PEER_URLS, peerUrls)
    .option("--learner", "add a learner, which does not vote until you run `member promote`", false)
    .addHelpText("after", ADD_HELP)
    .sessionAction(
      async (
        { connection, write, print },
        name: string,
        flags: DatabaseFlags & PeerUrlsFlag & { readonly learner: boolean },
      ) => {
        const request = { peerURLs: [...flags.peerUrls], isLearner: flags.learner };
        const response = await connection.unary(Cluster.method.memberAdd, request, write);
        print(memberAddedRendering(name, response));
        if (flags.writeOut !== "simple") return;
        // Loads the server, which no other subcommand needs.
        const { joinAdvice } = await import("../../server/start-advice.ts");
        const added = { name, peerUrls: flags.peerUrls, initialCluster: initialClusterOf(name, response) };
        writeStderr(joinAdvice(added, programName()));
      },
    );
}

function removeCommand(): Command {
  return new DatabaseCommand("remove")
    .summary("remove a member")
    .description("Permanently removes a member from the cluster. The removed member shuts down.")
    .argument("<id>", ID, hexId)
    .sessionAction(async ({ connection, write, print }, id: bigint) => {
      print(memberRemovedRendering(id, await connection.unary(Cluster.method.memberRemove, { ID: id }, write)));
    });
}

function updateCommand(): Command {
  return new DatabaseCommand("update")
    .summary("change the peer URLs of a member")
    .description("Changes the peer URLs of a member.")
    .argument("<id>", ID, hexId)
    .requiredOption("--peer-urls <list>", PEER_URLS, peerUrls)
    .sessionAction(async ({ connection, write, print }, id: bigint, flags: DatabaseFlags & PeerUrlsFlag) => {
      const request = { ID: id, peerURLs: [...flags.peerUrls] };
      print(memberUpdatedRendering(id, await connection.unary(Cluster.method.memberUpdate, request, write)));
    });
}

function promoteCommand(): Command {
  return new DatabaseCommand("promote")
    .summary("promote a learner to a voting member")
    .description("Promotes a learner to a voting member. The learner must have caught up with the leader.")
    .argument("<id>", ID, hexId)
    .sessionAction(async ({ connection, write, print }, id: bigint) => {
      print(memberPromotedRendering(id, await connection.unary(Cluster.method.memberPromote, { ID: id }, write)));
    });
}

function peerUrls(text: string): readonly string[] {
  const urls = text.split(",");
  if (urls.every((url) => /^https?:\/\/[^/\s]+:\d+$/.test(url))) return urls;
  throw new InvalidArgumentError("Allowed: http://host:port, several separated by commas.");
}
