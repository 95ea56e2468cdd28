// Import this before any schema. zod otherwise tests whether it may compile code, which the content security policy
// forbids, and Firefox reports that test as an error.
import { config } from "zod";

config({ jitless: true });
