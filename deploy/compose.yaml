# Three members on one machine, with TLS between them. In a clone:
#
#   docker compose -f deploy/compose.yaml up --wait
#
# Clients connect to 127.0.0.1:2379, 22379 and 32379, without TLS or users. Add both before you publish a port on another address.
name: keelson

x-container: &container
  image: keelson
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-member: &member
  <<: *container
  restart: unless-stopped
  depends_on:
    secret: { condition: service_completed_successfully }
  healthcheck:
    # Not fetch, whose startup costs much more CPU time.
    test:
      [
        CMD,
        node,
        --eval,
        "http.get('http://127.0.0.1:2379/readyz', ({ statusCode }) => process.exit(statusCode === 200 ? 0 : 1))",
      ]
    interval: 10s
    timeout: 10s
    start_period: 1m

x-settings: &settings
  ETCD_DATA_DIR: /var/lib/keelson
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  ETCD_LISTEN_PEER_URLS: https://0.0.0.0:2380
  ETCD_INITIAL_CLUSTER: a=https://a:2380,b=https://b:2380,c=https://c:2380
  ETCD_INITIAL_CLUSTER_STATE: auto
  # Compact the oldest history before the quota fills. "if-new" applies only to a cluster that was bootstrapped with this setting.
  # Use "true" to enable it for any cluster, or "false" to disable it.
  ETCD_AUTO_COMPACTION_UNDER_PRESSURE: if-new
  ETCD_PEER_AUTO_TLS: "true"
  ETCD_PEER_SECRET_FILE: /run/keelson/secret

x-secret: &secret
  type: volume
  source: secret
  target: /run/keelson
  read_only: true
  volume: { nocopy: true }

services:
  # Builds the image, and generates the shared secret that authenticates the members, unless the secret already exists.
  # It mounts the volume as its data directory, because a new volume inherits the owner of its mount point.
  secret:
    <<: *container
    build: { context: .., dockerfile: deploy/Containerfile }
    network_mode: none
    volumes: ["secret:/var/lib/keelson"]
    entrypoint:
      - node
      - --eval
      - |
        if (!fs.existsSync("secret")) {
          fs.writeFileSync("draft", require("node:crypto").randomBytes(32).toString("hex"), { mode: 0o600, flush: true });
          fs.renameSync("draft", "secret");
        }

  a:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: a
      ETCD_ADVERTISE_CLIENT_URLS: http://a:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://a:2380
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["data-a:/var/lib/keelson", *secret]

  b:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: b
      ETCD_ADVERTISE_CLIENT_URLS: http://b:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://b:2380
    ports: ["127.0.0.1:22379:2379"]
    volumes: ["data-b:/var/lib/keelson", *secret]

  c:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: c
      ETCD_ADVERTISE_CLIENT_URLS: http://c:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://c:2380
    ports: ["127.0.0.1:32379:2379"]
    volumes: ["data-c:/var/lib/keelson", *secret]

volumes:
  secret:
  data-a:
  data-b:
  data-c:
