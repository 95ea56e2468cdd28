// `import { script } from "./worker.ts?script"`: the file, bundled to one classic script, as text. A page makes a Blob
// of it to start a worker, which also works from file://. See scripts/build-site.ts.
declare module "*?script" {
  export const script: string;
}

// `import { style } from "./style.css?style"`: the style sheet with all that it imports, fonts included, as text.
declare module "*?style" {
  export const style: string;
}

/** `import "./page.css"` adds the file to the style sheet that the page's HTML links to. */
declare module "*.css";

/** The version of the package, filled in by scripts/build-site.ts. */
declare const KEELSON_VERSION: string;

/** The file's bytes. */
declare module "*.gz" {
  const bytes: Uint8Array<ArrayBuffer>;

  // biome-ignore lint/style/noDefaultExport: this is how esbuild gives the bytes of a file.
  export { bytes as default };
}
