# Myriarch on one machine: nginx in front of two replicas of myriarchd, three depots, PostgreSQL, Temporal with its UI.
# docs/install.md has the steps; deploy/compose/README.md lists the variables, secrets and TLS switches.
name: myriarch

x-depot: &depot
  build: .
  command: ["myriarch-depot", "--config", "/etc/myriarch/depot.yaml"]
  restart: unless-stopped
  stop_grace_period: 30s
  secrets: [depot_control_token, depot_read_token]
  depends_on:
    depot-disks: { condition: service_completed_successfully }
  healthcheck: # this endpoint needs no token
    test: ["CMD", "node", "-e", "fetch('http://127.0.0.1:7701/healthz').then((r)=>process.exit(r.ok?0:1),()=>process.exit(1))"]
    interval: 10s
    timeout: 5s
    retries: 6

x-myriarchd: &myriarchd
  build: .
  init: true # a killed git fetch leaves children, and node as process 1 does not reap them
  restart: unless-stopped
  stop_grace_period: 30s # running activities get 10 s; staging is durable, so a stop loses nothing
  command: ["myriarchd", "--config", "/etc/myriarch/server.yaml"]
  environment:
    MYRIARCH_SERVER_PUBLIC_URL: ${MYRIARCH_PUBLIC_URL:?set it to the https address that browsers and hosts use}
    MYRIARCH_SERVER_TRUSTED_PROXIES: ${MYRIARCH_NETWORK:-172.29.87}.10
    MYRIARCH_GITOPS_URL: ${MYRIARCH_GIT_URL:?set it to the URL of your GitOps repository}
    MYRIARCH_ARTIFACTS_SOURCE_BASE_URL: ${MYRIARCH_RELEASES_URL:-https://github.com/open-telemetry/opentelemetry-collector-releases/releases/download}
    TEMPORAL_ADDRESS: ${MYRIARCH_TEMPORAL_ADDRESS:-temporal:7233}
    TEMPORAL_NAMESPACE: myriarch
    MYRIARCH_TEMPORAL_TLS: ${MYRIARCH_TEMPORAL_TLS:-}
  secrets: [database_url, secrets_key, depot_control_token, depot_read_token, webhook_secret, git_token]
  depends_on:
    postgresql: { condition: service_healthy }
    temporal-namespace: { condition: service_completed_successfully }
  healthcheck:
    test: ["CMD", "node", "-e", "fetch('http://127.0.0.1:8080/readyz').then((r)=>process.exit(r.ok?0:1),()=>process.exit(1))"]
    interval: 10s
    timeout: 5s
    retries: 12

services:
  proxy:
    image: nginx:1.30
    restart: unless-stopped
    user: nginx
    entrypoint: ["/bin/sh", "/compose/proxy.sh"]
    stop_signal: SIGTERM # the image's SIGQUIT waits for connections to close, and agents' connections never do
    ulimits: { nofile: 65536 }
    environment:
      SCHEME: ${MYRIARCH_PROXY_SCHEME:-https}
      BALANCER: ${MYRIARCH_BALANCER:-}
      REPLICA_1: ${MYRIARCH_NETWORK:-172.29.87}.11:8080
      REPLICA_2: ${MYRIARCH_NETWORK:-172.29.87}.12:8080
    secrets: [tls_certificate, tls_key]
    volumes: ["./deploy/compose/proxy.sh:/compose/proxy.sh:ro", "./deploy/proxy/nginx.conf:/compose/nginx.conf:ro"]
    networks: { default: { ipv4_address: "${MYRIARCH_NETWORK:-172.29.87}.10" } }
    ports: ["${MYRIARCH_PUBLISH:-127.0.0.1:443}:8443"]
    depends_on:
      myriarchd-1: { condition: service_started }
      myriarchd-2: { condition: service_started }
    healthcheck: # goes through to a replica; the certificate is for the public name, not for this address
      test: ["CMD", "curl", "-fsS", "--insecure", "${MYRIARCH_PROXY_SCHEME:-https}://127.0.0.1:8443/readyz"]
      interval: 10s
      timeout: 5s
      retries: 12

  postgresql:
    image: postgres:18
    command: ["postgres", "-c", "max_connections=300"] # the pools of two replicas and Temporal exceed the default of 100
    restart: unless-stopped
    environment:
      POSTGRES_USER: myriarch
      POSTGRES_DB: myriarch
      POSTGRES_PASSWORD_FILE: /run/secrets/postgres_password
      POSTGRES_INITDB_ARGS: --encoding=UTF8 --locale=C
    secrets: [postgres_password]
    volumes: ["postgres:/var/lib/postgresql"]
    healthcheck: # over TCP: the temporary server that initializes a new volume listens only on the socket
      test: ["CMD", "pg_isready", "-h", "127.0.0.1", "-U", "myriarch"]
      interval: 5s
      timeout: 3s
      retries: 20

  temporal-schema:
    image: temporalio/admin-tools:1.32.1
    restart: on-failure
    entrypoint: ["/bin/sh", "/compose/temporal-schema.sh"]
    environment: { POSTGRES_SEEDS: postgresql, DB_PORT: "5432", POSTGRES_USER: myriarch }
    secrets: [postgres_password]
    volumes: ["./deploy/compose/temporal-schema.sh:/compose/temporal-schema.sh:ro"]
    depends_on:
      postgresql: { condition: service_healthy }

  temporal:
    image: temporalio/server:1.32.1
    restart: unless-stopped
    entrypoint: ["/bin/sh", "-c", "POSTGRES_PWD=$$(cat /run/secrets/postgres_password) exec /etc/temporal/entrypoint.sh"]
    environment:
      DB: postgres12
      DB_PORT: "5432"
      POSTGRES_SEEDS: postgresql
      POSTGRES_USER: myriarch
      DBNAME: temporal
      VISIBILITY_DBNAME: temporal_visibility
      BIND_ON_IP: 0.0.0.0
      NUM_HISTORY_SHARDS: "256" # cannot be changed later
      DYNAMIC_CONFIG_FILE_PATH: /compose/temporal-dynamic.yaml
    secrets: [postgres_password]
    volumes: ["./deploy/compose/temporal-dynamic.yaml:/compose/temporal-dynamic.yaml:ro"]
    healthcheck:
      test: ["CMD", "nc", "-z", "127.0.0.1", "7233"]
      interval: 5s
      timeout: 3s
      retries: 40
    depends_on:
      temporal-schema: { condition: service_completed_successfully }

  temporal-namespace:
    image: temporalio/admin-tools:1.32.1
    restart: on-failure
    entrypoint: ["/bin/sh", "/compose/temporal-namespace.sh"]
    environment: { TEMPORAL_ADDRESS: "temporal:7233", TEMPORAL_NAMESPACE: myriarch, RETENTION: 1h }
    volumes: ["./deploy/compose/temporal-namespace.sh:/compose/temporal-namespace.sh:ro"]
    depends_on:
      temporal: { condition: service_healthy }

  temporal-ui:
    image: temporalio/ui:2.55.0
    restart: unless-stopped
    environment:
      TEMPORAL_ADDRESS: temporal:7233
      TEMPORAL_DISABLE_NEWS_FETCH: "true"
      TEMPORAL_DISABLE_WRITE_ACTIONS: "true" # commands must go through Myriarch's API, which audits them
    ports: ["127.0.0.1:8233:8080"]
    depends_on:
      temporal: { condition: service_healthy }

  depot-disks: # a new volume belongs to root, and the depots do not run as root
    build: .
    user: root
    entrypoint: ["chown", "node:node"]
    command: ["/disks/1a", "/disks/1b", "/disks/2a", "/disks/2b", "/disks/3a", "/disks/3b"]
    volumes: ["depot-1a:/disks/1a", "depot-1b:/disks/1b", "depot-2a:/disks/2a", "depot-2b:/disks/2b", "depot-3a:/disks/3a", "depot-3b:/disks/3b"]

  depot-1:
    <<: *depot
    volumes: ["./deploy/compose/depot-1.yaml:/etc/myriarch/depot.yaml:ro", "depot-1a:/disks/a", "depot-1b:/disks/b"]
  depot-2:
    <<: *depot
    volumes: ["./deploy/compose/depot-2.yaml:/etc/myriarch/depot.yaml:ro", "depot-2a:/disks/a", "depot-2b:/disks/b"]
  depot-3:
    <<: *depot
    volumes: ["./deploy/compose/depot-3.yaml:/etc/myriarch/depot.yaml:ro", "depot-3a:/disks/a", "depot-3b:/disks/b"]

  myriarchd-1:
    <<: *myriarchd
    hostname: myriarchd-1
    networks: { default: { ipv4_address: "${MYRIARCH_NETWORK:-172.29.87}.11" } }
    volumes: ["./deploy/compose/server.yaml:/etc/myriarch/server.yaml:ro", "./deploy/compose/trusted_root.json:/etc/myriarch/trusted_root.json:ro", "myriarchd-1:/var/lib/myriarch"]
  myriarchd-2:
    <<: *myriarchd
    hostname: myriarchd-2
    networks: { default: { ipv4_address: "${MYRIARCH_NETWORK:-172.29.87}.12" } }
    volumes: ["./deploy/compose/server.yaml:/etc/myriarch/server.yaml:ro", "./deploy/compose/trusted_root.json:/etc/myriarch/trusted_root.json:ro", "myriarchd-2:/var/lib/myriarch"]

# Fixed addresses: nginx resolves a name only when it starts, and replicas trust forwarded headers from the proxy alone.
networks:
  default:
    ipam:
      config:
        - subnet: ${MYRIARCH_NETWORK:-172.29.87}.0/24
          ip_range: ${MYRIARCH_NETWORK:-172.29.87}.128/25

volumes:
  postgres: {}
  depot-1a: {}
  depot-1b: {}
  depot-2a: {}
  depot-2b: {}
  depot-3a: {}
  depot-3b: {}
  myriarchd-1: {}
  myriarchd-2: {}

secrets:
  postgres_password: { file: "${MYRIARCH_SECRETS:?set it to the directory with the secrets}/postgres_password" }
  database_url: { file: "${MYRIARCH_SECRETS:?set it to the directory with the secrets}/database_url" }
  secrets_key: { file: "${MYRIARCH_SECRETS:?set it to the directory with the secrets}/secrets_key" }
  depot_control_token: { file: "${MYRIARCH_SECRETS:?set it to the directory with the secrets}/depot_control_token" }
  depot_read_token: { file: "${MYRIARCH_SECRETS:?set it to the directory with the secrets}/depot_read_token" }
  webhook_secret: { file: "${MYRIARCH_SECRETS:?set it to the directory with the secrets}/webhook_secret" }
  git_token: { file: "${MYRIARCH_SECRETS:?set it to the directory with the secrets}/git_token" }
  tls_certificate: { file: "${MYRIARCH_SECRETS:?set it to the directory with the secrets}/tls_certificate" }
  tls_key: { file: "${MYRIARCH_SECRETS:?set it to the directory with the secrets}/tls_key" }
