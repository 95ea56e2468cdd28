// Checks the injected bugs of the `join` system. Each system has its own file, so that they run in parallel.
import { checkSystem } from "./check-system.ts";

checkSystem("join");
