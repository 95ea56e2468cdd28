// Checks a configuration without starting a member (`keelson serve --check`). It runs the startup steps that need no
// port, no data directory and no log file, so it is safe beside a running member.
import { requireUsableJwt } from "./client-api.ts";
import type { LoadedConfig } from "./config/server-config.ts";
import { openLog } from "./log/log.ts";
import { fitToLimits } from "./process/memory-limit.ts";
import { checkRootPassword } from "./start/index.ts";
import { settingsWarnings } from "./start-warnings.ts";
import { requireCertificates, Security } from "./tls/index.ts";

/**
 * Writes the startup warnings to standard error in the configured log format, whatever the log level. Throws
 * ServerConfigError if the settings, or the files that they name, would keep the member from starting.
 */
export async function checkConfig({ config: configured, warnings }: LoadedConfig): Promise<void> {
  const { config, warnings: limitWarnings } = fitToLimits(configured);
  const { logger: log, written } = openLog({ logLevel: "warn", logOutputs: ["stderr"], logFormat: config.logFormat });
  try {
    for (const warning of [...warnings, ...limitWarnings]) log.warn(warning);
    await requireUsableJwt(config);
    await Security.check(config, log);
    requireCertificates(config);
    checkRootPassword(config);
    for (const warning of settingsWarnings(config)) log.warn(warning);
  } finally {
    await written();
  }
}
