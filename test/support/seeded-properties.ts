// Import this for its effect: properties draw the same values in every run. KEELSON_SEED draws others; a failure prints
// its seed and path.
import fc from "fast-check";

const { KEELSON_SEED = "20260718" } = process.env;
fc.configureGlobal({ seed: Number.parseInt(KEELSON_SEED, 10) || 1 });
