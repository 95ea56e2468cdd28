# The chart's values. docs/kubernetes.md has the procedures. A name that isn't listed here is refused.

# The number of members. Each step down must keep a majority of them. 0 stops all members, and keeps the cluster.
replicas: 3

# Build it from deploy/Containerfile, and push it to your registry.
image:
  repository: keelson
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of secrets.
  pullSecrets: []

# Further flags of `keelson serve`, without the dashes. Example: {auto-compaction-retention: 1h}
flags: {}

# The claim of each member. Kubernetes doesn't let a StatefulSet change it after the install.
storage:
  size: 8Gi
  # Empty: the default class.
  className: ""

# A member derives its limits from the memory limit, which must be at least 192Mi.
resources:
  requests:
    cpu: 100m
    memory: 1Gi
  limits:
    memory: 1Gi

# Members always use TLS and a shared secret among themselves.
peers:
  # A secret with the key `secret`, of at least 32 characters. Empty: generated. Required with `helm template` and Argo CD.
  existingSecret: ""
  # A secret with tls.crt, tls.key and ca.crt. Empty: self-signed certificates.
  tlsSecret: ""

clients:
  # A secret with tls.crt, tls.key and ca.crt. Empty: clients connect without TLS.
  tlsSecret: ""
  # Accept only clients with a certificate from ca.crt.
  requireCertificate: false

# Authentication is on if there are users. Every password is a key of a secret that you create.
auth:
  # root is required, and has the role root. A user that is created without a password signs in by certificate.
  #   root: {password: {secret: keelson-users, key: root}}
  #   ann: {password: {secret: keelson-users, key: ann}, roles: [app]}
  users: {}
  #   app: [{type: readwrite, prefix: app/}, {type: read, key: version}]
  roles: {}

backup:
  enabled: true
  schedule: "0 */6 * * *"
  # The number of backups to keep.
  keep: 28
  # A claim that you manage. Empty: the chart creates one, which `helm uninstall` leaves in place.
  existingClaim: ""
  # Room for `keep` + 1 copies of the store.
  size: 16Gi
  className: ""
  # After a lost majority, with `replicas: 0`: the number of a pod whose claim is saved as survivor-NUMBER.db.
  # survivor: 0
# Acts only in `helm install`.
restore:
  # A file on the backup claim, or `latest`.
  file: ""
  # Above 0: raises the revision by this much and compacts the history, for clients that cache revisions.
  bumpRevision: 0

# Every member serves /metrics on the port `metrics`, without TLS.
metrics:
  # Histograms for every RPC.
  extensive: false
  # Needs the Prometheus operator.
  podMonitor:
    enabled: false
    labels: {}

# preferred: members share a node only if they must. required: they never do. none: no rule.
antiAffinity: preferred
antiAffinityTopologyKey: kubernetes.io/hostname

# For members only.
podAnnotations: {}
podLabels: {}
topologySpreadConstraints: []

# For members and Jobs.
nodeSelector: {}
tolerations: []
priorityClassName: ""
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  # Otherwise every start would make a member's private files readable for the group.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

jobResources:
  requests:
    cpu: 50m
    memory: 256Mi
  limits:
    memory: 256Mi

# How long the cluster's DNS may return a pod's former address. A member is ready no sooner than half of this after its start.
# Set 0 for a single member: it has no peer to find.
dnsCacheSeconds: 30

# Listen on [::] instead of 0.0.0.0. Images before 0.3.0 need this if a pod's first address is IPv6.
ipv6: false

# Both are part of the members' addresses, so set them at the install only.
fullnameOverride: ""
clusterDomain: cluster.local
