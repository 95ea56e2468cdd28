// For `node --import`: lowers the priority of a test's process, and of the processes that it starts.
import { getPriority, setPriority } from "node:os";

// At this level, Linux gives a process a quarter of a contended core. With less, the tests' own timeouts could expire.
setPriority(Math.max(getPriority(), 5));
