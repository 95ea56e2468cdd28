// Checks the injected bugs of the `members` system. Each system has its own file, so that they run in parallel.
import { checkSystem } from "./check-system.ts";

checkSystem("members");
