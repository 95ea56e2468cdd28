# The chart's values. docs/operate/kubernetes.md has the procedures. A name that isn't listed here is refused.

# For a parent chart, with `condition: keelson.enabled` in its dependency.
# enabled: true

# The number of members. Each step down must keep a majority of them. 0 stops all members, and keeps the cluster.
replicas: 3

# Upgrade even if the restart of a pod would end the quorum, such as while another pod is down.
allowQuorumLoss: false

# Build it from deploy/Containerfile, and push it to your registry.
image:
  repository: keelson
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of secrets.
  pullSecrets: []

# Whether global.imageRegistry, global.imagePullSecrets, global.storageClass and global.defaultStorageClass apply.
# auto: in a new release, but not in one that a chart before 0.4.0 has installed. With `helm template` and Argo CD, set true or false.
useGlobals: auto

# Further flags of `keelson serve`, without the dashes. Example: {auto-compaction-retention: 1h}
# auto-compaction-under-pressure is if-new unless you set it: true also compacts a cluster that began before 0.3.0, and false never does.
flags: {}

# The claim of each member. An upgrade that changes it prints the commands to run first.
storage:
  size: 8Gi
  # Empty: the global class, otherwise the default class.
  className: ""

# How many directories that were moved aside a member keeps on its claim, or `all`. It never deletes a forked one, or the newest damaged one.
# auto: 1 in a new release with new claims, otherwise all. With `helm template` and Argo CD, set it.
maxMovedAside: auto

# A member derives its limits from the memory limit, which must be at least 192Mi.
resources:
  requests:
    cpu: 100m
    memory: 1Gi
  limits:
    memory: 1Gi

# The clients' Service.
service:
  type: ClusterIP
  port: 2379
  # 0: Kubernetes chooses one.
  nodePort: 0
  labels: {}
  annotations: {}
  loadBalancerClass: ""
  loadBalancerSourceRanges: []
  externalTrafficPolicy: ""

# No pod needs the Kubernetes API, or gets its token. Jobs that run before an install or upgrade use the account only if `create` is false.
serviceAccount:
  create: false
  # Empty: the release's name with `create`, otherwise the namespace's default account.
  name: ""
  annotations: {}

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
  # An empty prefix grants all keys.
  #   app: [{type: readwrite, prefix: app/}, {type: read, key: version}]
  roles: {}

backup:
  enabled: true
  schedule: "0 */6 * * *"
  # The number of backups to keep. The last backup of each earlier cluster stays in addition.
  keep: 28
  # A claim that you manage. Empty: the chart creates one, which `helm uninstall` leaves in place.
  existingClaim: ""
  # With room for fewer than `keep` + 1 copies of the store, fewer are kept. It needs room for two.
  size: 16Gi
  className: ""
  # s3://BUCKET/PREFIX, or a path of rclone. Every backup is copied to NAMESPACE/NAME below it. Nothing is ever deleted there.
  copyTo: ""
  # After a lost majority, with `replicas: 0`: the number of a pod whose claim is saved as survivor-NUMBER.db.
  # survivor: 0
# Fills a new cluster, once. It needs Helm itself, not `helm template`.
restore:
  # A running etcd or Keelson, as http://HOST:PORT or https://HOST:PORT. Or a file: s3://BUCKET/FILE, https://HOST/FILE, or a path of rclone.
  from: ""
  # For a running cluster with TLS: a secret with ca.crt, and with tls.crt and tls.key if it asks for a client certificate.
  tlsSecret: ""
  # Instead of `from`: a file on the backup claim, or `latest`.
  file: ""
  # Above 0: raises the revision by this much and compacts the history, for clients that cache revisions.
  # auto: 1000000000 for a running cluster, whose watchers would otherwise miss events, and 0 for a file.
  bumpRevision: auto

# For backup.copyTo, and for a file in restore.from.
rclone:
  # Empty: docker.io/rclone/rclone:1.73.3.
  image: ""
  # A secret whose keys become rclone's variables, such as AWS_ACCESS_KEY_ID and RCLONE_S3_ENDPOINT.
  existingSecret: ""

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
# For files that `flags` name, such as a revocation list.
extraVolumes: []
extraVolumeMounts: []

# For the pods of Jobs only, such as the settings of a mesh's sidecar.
jobPodAnnotations: {}
jobPodLabels: {}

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
# true: leaves out the three ids above, unless you have changed them, so that OpenShift assigns its own.
# auto: true on OpenShift, unless the members already run with a fixed user.
openShift: auto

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

# These are part of the members' addresses, so set them at the install only.
# Objects are named RELEASE-NAME. NAME is nameOverride, else the alias in a parent chart, else keelson. fullnameOverride replaces it all.
nameOverride: ""
fullnameOverride: ""
clusterDomain: cluster.local
