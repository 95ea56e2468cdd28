// Worker threads that do not depend on files or directories.
export { startThread } from "./start-thread.ts";
