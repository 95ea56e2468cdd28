// SIGUSR1 and SIGUSR2, which log rotation scripts commonly send.

/**
 * Ignores both signals, as etcd does. Node would exit on SIGUSR2, and on SIGUSR1 open its debugger, through which every
 * local user could run code as this process.
 */
export function ignoreUserSignals(): void {
  for (const signal of ["SIGUSR1", "SIGUSR2"]) process.on(signal, () => undefined);
}
