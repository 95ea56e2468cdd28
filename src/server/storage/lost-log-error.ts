// The refusal to start a member whose log has disappeared.
import { ServerConfigError } from "../config/config-error.ts";

export class LostLogError extends ServerConfigError {}
