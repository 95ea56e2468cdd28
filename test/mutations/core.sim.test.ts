// The planted bugs of the system `core`. Each system has a file, so that the runner can check them side by side.
import { checkSystem } from "./check-system.ts";

checkSystem("core");
