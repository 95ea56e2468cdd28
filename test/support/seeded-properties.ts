// Import this module to make fast-check generate the same values in every run. Set KEELSON_SEED to use another seed. A
// failure prints its seed and path.
import * as fc from "fast-check";

const { KEELSON_SEED = "20260718" } = process.env;
fc.configureGlobal({ seed: Number.parseInt(KEELSON_SEED, 10) || 1 });
