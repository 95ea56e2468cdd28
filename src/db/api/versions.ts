// The versions of etcd that this API is compatible with.

/**
 * Reported by Status and /version. Clients use it to select features, and scanners to look for known vulnerabilities.
 * So it is the newest 3.5 release whose fixes hold here, each with a test (fixes-of-etcd.test.ts).
 */
export const ETCD_VERSION = "3.5.33";
/** The etcd cluster version that corresponds to ETCD_VERSION. */
export const CLUSTER_VERSION = "3.5.0";
/** The version of etcd's storage format. */
export const STORAGE_VERSION = "3.5.0";
