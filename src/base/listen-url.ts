// The listen address in a suggested `keelson serve` command.

/** A member can't listen on a host name, so this replaces a name other than localhost with 0.0.0.0. */
export function toListenUrl(url: string): string {
  const [, scheme, host, port] = /^(https?):\/\/(.+):(\d+)$/.exec(url) ?? [];
  if (host === undefined || host === "localhost") return url;
  const isIpAddress = host.startsWith("[") || /^\d+(\.\d+){3}$/.test(host);
  return isIpAddress ? url : `${scheme}://0.0.0.0:${port}`;
}
