// No load stops a member with a memory limit of 1 GiB.
import { checkEveryCall } from "./every-call.ts";

checkEveryCall(1024);
