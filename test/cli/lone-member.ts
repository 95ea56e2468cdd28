// A cluster of one member that can be begun anew at the same addresses, by either product: the ids of member and cluster follow from the
// addresses and are then the same, and so are all revisions.
import path from "node:path";
import { MemberProcess, type Product } from "../support/cluster/member-process.ts";
import { freePorts } from "../support/cluster/ports.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

/** Where the members live, one after the other. */
export class Site {
  readonly endpoint: string;
  readonly directory: string;
  readonly peerUrl: string;
  #members = 0;

  private constructor([client, peer]: readonly number[]) {
    this.endpoint = `127.0.0.1:${client}`;
    this.peerUrl = `http://127.0.0.1:${peer}`;
    this.directory = temporaryDirectory();
  }

  static async choose(): Promise<Site> {
    return new Site(await freePorts(2));
  }

  /** Starts a member without data, runs `use`, ends it. */
  async withMember<T>(product: Product, use: () => Promise<T>): Promise<T> {
    this.#members += 1;
    const name = `m${this.#members}`;
    const clientUrl = `http://${this.endpoint}`;
    const member = new MemberProcess({
      product,
      name,
      clientUrl,
      logFile: path.join(this.directory, `${name}.log`),
      flags: [
        ...["--name", "lone", "--data-dir", path.join(this.directory, name)],
        ...["--listen-client-urls", clientUrl, "--advertise-client-urls", clientUrl],
        ...["--listen-peer-urls", this.peerUrl, "--initial-advertise-peer-urls", this.peerUrl],
        ...["--initial-cluster", `lone=${this.peerUrl}`],
      ],
    });
    member.start();
    try {
      await member.ready();
      return await use();
    } finally {
      await member.kill();
      member.closeLog();
    }
  }

  remove(): void {}
}
