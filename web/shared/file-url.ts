// The URLs of the files that the CLI serves together with a page.

/**
 * Resolves the value of a page's `file` parameter. In the name of a served file, `#`, `%` and `?` are ordinary
 * characters.
 */
export function fileUrl(file: string): URL {
  const escaped = file.startsWith("files/") ? file.replace(/[#%?]/g, encodeURIComponent) : file;
  return new URL(escaped, location.href);
}
