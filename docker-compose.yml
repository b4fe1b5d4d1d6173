# A real etcd in three arrangements, and beside each a tsctl whose ETCDCTL_* point at it:
#
#   docker compose run --rm tsctl put mykey myvalue            one member
#   docker compose run --rm tsctl-cluster endpoint health      three members
#   docker compose run --rm tsctl-secure get /message          TLS, users and passwords
#
# The three share their working folder, which is a volume. Save a snapshot there, and copy it to
# this machine:
#
#   docker compose run --rm tsctl snapshot save snapshot.db
#   docker compose create tsctl
#   docker compose cp tsctl:/data/snapshot.db .
#
# Each member has a volume of its own, which `snapshot restore` does not reach from there. To put
# keys back, run `rollback PREFIX --from snapshot.db` instead.
#
# `down` keeps the keys and the working folder, unless you add --volumes:
#
#   docker compose down
#
# To run the bundled server instead of etcd, export ETCD_IMAGE with the tag of tsctl's image. The
# members keep their keys.
#
# Each tsctl waits until its etcd is healthy, unless you use `run --no-deps`. Only the first
# arrangement can be reached from this machine, at 127.0.0.1:2379, and none from another one. The
# certificates are those of the tests: for localhost, and secret to nobody.

x-etcd: &etcd
  image: ${ETCD_IMAGE:-quay.io/coreos/etcd:v3.7.5}
  # Each image must be able to open the other's files. In etcd's image, only root may write to a new
  # volume.
  user: "0:0"
  restart: unless-stopped
  healthcheck: &health
    test: ["CMD", "etcdctl", "endpoint", "health"]
    interval: 2s
    timeout: 5s
    retries: 30

# There is no `image`, so each service has its own tag. Compose builds services in parallel, and two
# builds of one tag can fail.
x-tsctl: &tsctl
  build: .
  command: ["version"]
  volumes: ["work:/data"]

x-member: &member
  <<: *etcd
  environment: &cluster
    ETCD_INITIAL_CLUSTER: etcd1=http://etcd1:2380,etcd2=http://etcd2:2380,etcd3=http://etcd3:2380
    ETCD_INITIAL_CLUSTER_TOKEN: tsctl-compose
    ETCD_INITIAL_CLUSTER_STATE: new
    ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
    ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
    ETCD_DATA_DIR: /etcd-data

services:
  etcd:
    <<: *etcd
    environment:
      ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd:2379
      ETCD_DATA_DIR: /etcd-data
      # etcd's JSON gateway would let any website in a browser on this machine change the keys.
      ETCD_ENABLE_GRPC_GATEWAY: "false"
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["etcd:/etcd-data"]

  tsctl:
    <<: *tsctl
    environment:
      ETCDCTL_ENDPOINTS: http://etcd:2379
    depends_on:
      etcd: { condition: service_healthy }

  etcd1:
    <<: *member
    environment:
      <<: *cluster
      ETCD_NAME: etcd1
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd1:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://etcd1:2380
    volumes: ["etcd1:/etcd-data"]

  etcd2:
    <<: *member
    environment:
      <<: *cluster
      ETCD_NAME: etcd2
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd2:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://etcd2:2380
    volumes: ["etcd2:/etcd-data"]

  etcd3:
    <<: *member
    environment:
      <<: *cluster
      ETCD_NAME: etcd3
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd3:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://etcd3:2380
    volumes: ["etcd3:/etcd-data"]

  tsctl-cluster:
    <<: *tsctl
    environment:
      ETCDCTL_ENDPOINTS: http://etcd1:2379,http://etcd2:2379,http://etcd3:2379
    depends_on:
      etcd1: { condition: service_healthy }
      etcd2: { condition: service_healthy }
      etcd3: { condition: service_healthy }

  # The tsctl beside it shares its network, because the certificate is for localhost. With
  # ETCD_TRUSTED_CA_FILE it would ask every client for a certificate, too.
  etcd-secure:
    <<: *etcd
    environment:
      ETCD_LISTEN_CLIENT_URLS: https://0.0.0.0:2379
      ETCD_ADVERTISE_CLIENT_URLS: https://localhost:2379
      ETCD_CERT_FILE: /tls/server.crt
      ETCD_KEY_FILE: /tls/server.key
      ETCD_DATA_DIR: /etcd-data
      # For the health check, which runs in here.
      ETCDCTL_ENDPOINTS: https://localhost:2379
      ETCDCTL_CACERT: /tls/ca.crt
      ETCDCTL_USER: root:compose
    volumes: ["etcd-secure:/etcd-data", "./fixtures/tls:/tls:ro"]

  # Makes the user root and turns authentication on. Where that is done already it changes nothing.
  enable-auth:
    <<: *tsctl
    network_mode: service:etcd-secure
    depends_on:
      etcd-secure: { condition: service_healthy }
    entrypoint: ["sh", "-ec"]
    command: ["tsctl user get root || tsctl user add root:compose; tsctl auth enable"]
    environment: &secure
      ETCDCTL_ENDPOINTS: https://localhost:2379
      ETCDCTL_CACERT: /tls/ca.crt
      ETCDCTL_USER: root:compose
    volumes: ["./fixtures/tls:/tls:ro"]

  tsctl-secure:
    <<: *tsctl
    network_mode: service:etcd-secure
    depends_on:
      enable-auth: { condition: service_completed_successfully }
    environment: *secure
    volumes: ["work:/data", "./fixtures/tls:/tls:ro"]

volumes:
  work:
  etcd:
  etcd1:
  etcd2:
  etcd3:
  etcd-secure:
