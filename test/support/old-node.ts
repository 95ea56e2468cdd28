// Makes the current Node report an older version to the programs that it runs.

const CODE = `Object.defineProperty(process, "version", { value: "v24.0.0" });
  Object.defineProperty(process.versions, "node", { value: "24.0.0" });`;

/** Environment variables. They do not affect `node --version`. */
export const IMITATE_NODE_24 = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(CODE)}` };
