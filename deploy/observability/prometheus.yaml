# Prometheus for the services in docker-compose.yml. Run it on their network, with alerts.yaml next to this file. The
# metrics listeners have no authentication, so do not expose them.
global:
  scrape_interval: 30s
  evaluation_interval: 30s
rule_files: [alerts.yaml]
scrape_configs:
  - job_name: myriarch # telemetry.metricsListen of every API process
    static_configs:
      - targets: ["myriarchd-1:9464", "myriarchd-2:9464"]
  - job_name: myriarch-worker # telemetry.workerMetricsListen of every worker
    static_configs:
      - targets: ["myriarchd-1:9466", "myriarchd-2:9466"]
  - job_name: myriarch-depot # metrics.listen of every depot
    static_configs:
      - targets: ["depot-1:9465", "depot-2:9465", "depot-3:9465"]
