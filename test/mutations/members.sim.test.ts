// The planted bugs of the system `members`. Each system has a file, so that the runner can check them side by side.
import { checkSystem } from "./check-system.ts";

checkSystem("members");
