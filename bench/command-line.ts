// Flag parsing, progress output and usage errors for the benchmark commands.

export function wholeNumber(flag: string, text: string): number {
  return /^\d+$/.test(text) ? Number(text) : fail(`--${flag} ${text}: must be a whole number`);
}

export function positiveNumber(flag: string, text: string): number {
  return /^[\d.]+$/.test(text) && Number(text) > 0
    ? Number(text)
    : fail(`--${flag} ${text}: must be a positive number`);
}

export function progress(text: string): void {
  if (process.stderr.isTTY) process.stderr.write(`\r\x1b[K${text}`);
  else console.error(text);
}

export function fail(message: string): never {
  console.error(`bench: ${message}`);
  process.exit(2);
}
