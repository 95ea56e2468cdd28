// No load stops a member with a memory limit of 256 MiB.
import { checkEveryCall } from "./every-call.ts";

checkEveryCall(256);
