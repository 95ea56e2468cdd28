// Third-party code in the bundles: its license texts, and a bill of materials for vulnerability scanners.
import { readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("../..", import.meta.url));

/** Third-party code and fonts in the pages, which scripts/build-site.ts bundles. */
const SITE = { files: ["node_modules/preact/package.json"], fonts: "web/shared/fonts" };

/** Returns the packages whose code was bundled, each with its folder, its package.json and its bundled files. */
export function bundledPackages(results) {
  const files = [...results.flatMap(({ metafile }) => Object.keys(metafile.inputs)), ...SITE.files];
  const byFolder = new Map();
  for (const file of new Set(files)) {
    const folder = /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file)?.[0];
    if (folder !== undefined) byFolder.set(folder, [...(byFolder.get(folder) ?? []), file]);
  }
  return [...byFolder].sort().map(([folder, bundled]) => ({ folder, manifest: readManifest(folder), bundled }));
}

/** Returns the license texts of the packages and fonts. Most licenses require them to be distributed. */
export function licenseTexts(packages) {
  const texts = packages.map(({ folder, manifest: { name, version, license }, bundled }) => {
    const files = readdirSync(path.join(root, folder)).filter((file) => /^(licen[cs]e|notice|copying)/i.test(file));
    // Some packages state their license only in the header of each source file.
    const notices =
      files.length > 0 ? files.map((file) => read(folder, file)) : bundled.map((file) => headOf(read(file)));
    return [`${name} ${version} (${license})`, ...new Set(notices.map((notice) => notice.trim()))].join("\n\n");
  });
  const ofFonts = readdirSync(path.join(root, SITE.fonts)).filter((file) => file.startsWith("LICENSE"));
  texts.push(...ofFonts.map((file) => read(SITE.fonts, file).trim()));
  return `The files in library/, programs/ and site/ hold parts of these packages and fonts.\n\n${texts.join(`\n\n${"-".repeat(80)}\n\n`)}\n`;
}

/** The packages as CycloneDX JSON. It has no timestamp and no serial number, so equal builds give equal files. */
export function billOfMaterials(packages) {
  const components = packages.map(({ manifest }) => toComponent(manifest));
  const bill = {
    bomFormat: "CycloneDX",
    specVersion: "1.5",
    version: 1,
    metadata: { component: { ...toComponent(readManifest(".")), type: "application" } },
    // npm may install one version of a package in several folders.
    components: [...new Map(components.map((component) => [component.purl, component])).values()],
  };
  return `${JSON.stringify(bill, null, 2)}\n`;
}

function toComponent({ name, version, license }) {
  const purl = `pkg:npm/${name.replace("@", "%40")}@${version}`;
  return {
    type: "library",
    "bom-ref": purl,
    name,
    version,
    purl,
    ...(license && { licenses: [{ expression: license }] }),
  };
}

const read = (...names) => readFileSync(path.join(root, ...names), "utf8");
const readManifest = (folder) => JSON.parse(read(folder, "package.json"));
const headOf = (text) => /^(?:\/\/.*\n)*/.exec(text)[0];
