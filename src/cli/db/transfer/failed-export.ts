// The line by which `import` recognizes the output of a failed export.

/** It is not JSON, so that other programs reject the output too. */
export const FAILED_EXPORT_LINE = "The export failed, so this output is incomplete.\n";
