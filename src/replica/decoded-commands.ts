// Commands that were decoded when a peer sent them, kept until they are applied, so that none is decoded twice.
import { TransientMap } from "../base/index.ts";
import type { LogIndex } from "../raft/index.ts";
import type { MemberCommand } from "./member-command.ts";

export class DecodedCommands {
  readonly #commands = new TransientMap<LogIndex, { readonly bytes: Uint8Array; readonly command: MemberCommand }>();

  /** `index`: the place of the bytes in the log, unless another leader replaces them. */
  keep(index: LogIndex, bytes: Uint8Array, command: MemberCommand): void {
    this.#commands.set(index, { bytes, command });
  }

  /** Removes and returns the command at this index, if it was decoded from these bytes. */
  take(index: LogIndex, bytes: Uint8Array): MemberCommand | undefined {
    const decoded = this.#commands.delete(index);
    return decoded?.bytes === bytes ? decoded.command : undefined;
  }

  /** Drops commands up to this index: their entries are applied. */
  forgetThrough(appliedIndex: LogIndex): void {
    for (const index of this.#commands.keys()) {
      if (index > appliedIndex) return;
      this.#commands.delete(index);
    }
  }
}
