// TLS for everything that a member listens on and connects to. See docs/operate/security.md.
export { measureSecurity } from "./certificate-metrics.ts";
export { certificateUser, type UserName } from "./certificate-names.ts";
export { requireCertificates } from "./require-certificates.ts";
export { SecureSockets } from "./secure-sockets.ts";
export { Security } from "./security.ts";
