// The flag --system, which `simulate` and `shrink` share.
import { Option } from "commander";

/** What runs in the simulated clusters. */
export function systemOption(): Option {
  return new Option("--system <system>", "system under test: the Raft core, or complete members")
    .choices(["core", "members"])
    .default("core");
}
