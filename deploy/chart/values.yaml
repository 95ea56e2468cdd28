# Default values for the Keelson chart. See docs/operate/kubernetes.md.
# Helm rejects values that are not listed here, except inside `flags`, `global` and Kubernetes structures.

# For a parent chart, with `condition: keelson.enabled` in its dependency, or `ALIAS.enabled` if it has an alias:
#   - {name: keelson, version: VERSION, repository: "file://../keelson/deploy/chart", alias: etcd, condition: etcd.enabled}
# enabled: true

# The number of members. When you scale down, a majority of the current members must remain. 0 stops all members but keeps their data.
replicas: 3

# Upgrade even if restarting a pod would lose quorum, for example while another pod is down.
allowQuorumLoss: false

# Build the image from deploy/Containerfile, and push it to your registry.
image:
  repository: keelson
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of secrets.
  pullSecrets: []

# Whether global.imageRegistry, global.imagePullSecrets, global.storageClass and global.defaultStorageClass apply.
# The registry replaces that of the Keelson and rclone images. The pull secrets, each NAME or {name: NAME}, add to image.pullSecrets.
# The storage class, or else the default one, is for volumes without a className; "-" means no class. An existing backup volume keeps its class.
# With auto, they apply unless the release was first installed by a chart older than 0.4.0.
# With `helm template` and Argo CD, set true or false.
# Before you enable it for an existing release, check that the registry has the image and that the storage class stays the same.
useGlobals: auto

# Additional flags for `keelson serve`, without the dashes. Example: {auto-compaction-retention: 1h}
# auto-compaction-under-pressure defaults to if-new, which enables it for clusters that were bootstrapped with that setting, and without earlier history.
# Set it to true to enable it for any cluster, or to false to disable it.
flags: {}

# Each member's PersistentVolumeClaim (PVC). An upgrade that changes these values fails and prints the commands to run first.
storage:
  size: 8Gi
  # If empty, the global storage class is used, or else the Kubernetes default.
  className: ""

# How many quarantined data directories a member keeps on its volume, or `all`.
# A directory with a diverged log and the newest corrupt directory are never deleted.
# auto means 1 in a new release with new PVCs, and `all` otherwise. With `helm template` and Argo CD, set an explicit value.
maxMovedAside: auto

# A member derives its limits from the memory limit, which must be at least 192Mi.
resources:
  requests:
    cpu: 100m
    memory: 1Gi
  limits:
    memory: 1Gi

# The Service that clients connect to.
service:
  # NodePort and LoadBalancer require auth.users or clients.requireCertificate, unless you set allowUnauthenticated.
  type: ClusterIP
  # Set this only if something else restricts access, such as a firewall, or users that you manage outside the chart.
  allowUnauthenticated: false
  port: 2379
  # With 0, Kubernetes chooses the port.
  nodePort: 0
  labels: {}
  annotations: {}
  loadBalancerClass: ""
  loadBalancerSourceRanges: []
  externalTrafficPolicy: ""

# The pods don't use the Kubernetes API, so no service account token is mounted.
# Jobs that run before an install or upgrade use the account only if `create` is false.
serviceAccount:
  create: false
  # Defaults to the release's name if `create` is true, and to the namespace's default account otherwise.
  name: ""
  annotations: {}

# Members always use TLS and a shared secret among themselves.
peers:
  # A secret with the key `secret`, of at least 32 characters. If empty, the chart generates a secret.
  # Required with `helm template` and Argo CD.
  existingSecret: ""
  # A secret with tls.crt, tls.key and ca.crt. If empty, members use self-signed certificates.
  tlsSecret: ""

clients:
  # A secret with tls.crt, tls.key and ca.crt. If empty, clients connect without TLS.
  tlsSecret: ""
  # Accept only clients with a certificate from ca.crt.
  requireCertificate: false

# Authentication is enabled if you define users. Each password refers to a key in a secret that you create.
auth:
  # root is required, and has the role root. A user that is created without a password signs in by certificate.
  #   root: {password: {secret: keelson-users, key: root}}
  #   ann: {password: {secret: keelson-users, key: ann}, roles: [app]}
  users: {}
  #   app: [{type: readwrite, prefix: app/}, {type: read, key: version}]
  #   auditor: [{type: read, allKeys: true}]
  roles: {}

backup:
  enabled: true
  schedule: "0 */6 * * *"
  # The number of backups to keep. If the volume has backups of other clusters, the newest backup of each is also kept.
  keep: 28
  # A PVC that you manage. If empty, the chart creates a PVC, which `helm uninstall` leaves in place.
  existingClaim: ""
  # The volume must have space for at least two backups. If it cannot hold `keep` + 1 backups, fewer are kept.
  # To grow the volume, upgrade with a larger size.
  size: 16Gi
  className: ""
  # s3://BUCKET/PREFIX, or an rclone path. Every backup is copied to NAMESPACE/NAME below it. Nothing is ever deleted there.
  copyTo: ""
  # For recovery from quorum loss: saves the data of the pod with this ordinal as survivor-NUMBER.db. Requires `replicas: 0`.
  # survivor: 0
# Restores a backup when the release is installed. Requires `helm install`; `helm template` is not supported.
restore:
  # A running etcd or Keelson, as http://HOST:PORT or https://HOST:PORT. Or a file: s3://BUCKET/FILE, https://HOST/FILE, or an rclone path.
  from: ""
  # For a running cluster with TLS: a secret with ca.crt, and with tls.crt and tls.key if it asks for a client certificate.
  tlsSecret: ""
  # Instead of `from`: a file on the backup volume, or `latest`.
  # `latest` fails if the newest backup may be that of an empty replacement cluster. The Job's log then names the files.
  file: ""
  # A restore raises the revision and compacts the history, so that watchers miss no events and fencing tokens keep rising.
  # A number is the minimum increase, and 0 keeps the revision and the history.
  bumpRevision: auto

# For backup.copyTo, and for a file in restore.from.
rclone:
  # Defaults to docker.io/rclone/rclone:1.73.3.
  image: ""
  # A secret whose keys become rclone's environment variables, such as AWS_ACCESS_KEY_ID and RCLONE_S3_ENDPOINT.
  # For storage other than S3, define a remote with RCLONE_CONFIG_* variables, and use REMOTE:PATH as the path.
  existingSecret: ""

# Every member serves /metrics on the port `metrics` (2381), without TLS.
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
# Volumes for files that `flags` refers to, such as a revocation list.
extraVolumes: []
extraVolumeMounts: []

# For Job pods only. In a service mesh, a sidecar that never exits keeps the Jobs, and therefore Helm, waiting.
# Use a native sidecar, as with the annotation {sidecar.istio.io/nativeSidecar: "true"}. If the mesh accepts connections
# from outside, you can instead disable injection, as with the label {sidecar.istio.io/inject: "false"}.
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
# If true, the chart omits runAsUser, runAsGroup and fsGroup unless you have changed them, so that OpenShift assigns its own.
# auto means true on OpenShift, unless the members already run with a fixed user.
# Argo CD and a reinstall cannot see that user, so set false if the members have run with the IDs above.
openShift: auto

jobResources:
  requests:
    cpu: 50m
    memory: 256Mi
  limits:
    memory: 256Mi

# How long the cluster's DNS may return a pod's former address. The first readiness probe is delayed by half of this time.
# This slows a rolling restart, so that members can resolve each other's new addresses.
# Set 0 for a single member: it has no peer to find.
dnsCacheSeconds: 30

# Listen on [::] instead of 0.0.0.0.
ipv6: false

# These are part of the members' addresses, so don't change them after installation.
# Objects are named RELEASE-NAME. NAME is nameOverride, else the alias in a parent chart, else keelson. fullnameOverride replaces the whole name.
# Each alias is a separate cluster. If RELEASE contains NAME, the name is just RELEASE, so two aliases can collide: set fullnameOverride for one.
nameOverride: ""
fullnameOverride: ""
clusterDomain: cluster.local
