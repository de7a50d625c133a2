# A collector that is kept up to date in a container: the updater as main process, the upstream supervisor below it, and
# the collector that an empty volume begins with. docs/operate/containers.md says how it is run.
#
#   docker build -f deploy/container/Dockerfile -t otelcol-managed:0.161.0 .
#
# The collector's version is that of the image; the supervisor's may be another one. With a custom distribution replace the
# first stage, and `binary` in the configuration.
ARG COLLECTOR_VERSION=0.161.0
ARG SUPERVISOR_VERSION=0.161.0
FROM otel/opentelemetry-collector-contrib:${COLLECTOR_VERSION} AS collector
FROM ghcr.io/open-telemetry/opentelemetry-collector-releases/opentelemetry-collector-opampsupervisor:${SUPERVISOR_VERSION} AS supervisor

FROM node:24-bookworm AS updater
WORKDIR /app
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts --no-audit --no-fund && node node_modules/esbuild/install.js
COPY . .
RUN node scripts/build-executable.ts /out && rm /out/*.sha256 && mv /out/myriarch-updater-* /myriarch-updater

# Debian's shell collects processes that lost their parent, as process 1 (docs/adr/0010-zombies-in-a-container.md).
FROM debian:bookworm-slim
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates && rm -rf /var/lib/apt/lists/* \
  && useradd --uid 10001 --user-group --no-create-home --shell /usr/sbin/nologin otel \
  && install -d -o otel -g otel -m 0755 /var/lib/myriarch
COPY --from=updater --chmod=755 /myriarch-updater /usr/local/bin/myriarch-updater
COPY --from=supervisor --chmod=755 /usr/local/bin/opampsupervisor /usr/local/bin/opampsupervisor
COPY --from=collector --chmod=755 /otelcol-contrib /usr/share/myriarch/image/otelcol-contrib
COPY deploy/container/updater.yaml deploy/container/supervisor.yaml deploy/container/base.yaml /etc/myriarch/
# as in the unit: without it an update leaves 15 MiB that are never given back
ENV MALLOC_ARENA_MAX=2
USER 10001:10001
VOLUME /var/lib/myriarch
# also the signal that the supervisor ends on by itself; either is handed on in the right order
STOPSIGNAL SIGTERM
ENTRYPOINT ["/usr/local/bin/myriarch-updater"]
CMD ["run", "--config", "/etc/myriarch/updater.yaml"]
