{{- define "myriarch.endpoint" -}}
ws{{ .Values.server.url | trimPrefix "http" | trimSuffix "/" }}/v1/opamp
{{- end }}

{{- define "myriarch.fallback" -}}
{{ if kindIs "string" .Values.fallbackConfig }}{{ .Values.fallbackConfig }}{{ else }}{{ toYaml .Values.fallbackConfig }}{{ end }}
{{- end }}

{{- define "myriarch.attributes" -}}
k8s.cluster.name: {{ .Values.clusterName | quote }}
k8s.namespace.name: {{ include "myriarch.namespace" . | quote }}
k8s.workload.name: {{ include "myriarch.fullname" . | quote }}
k8s.{{ .Values.mode }}.name: {{ include "myriarch.fullname" . | quote }}
k8s.node.name: ${env:K8S_NODE_NAME}
k8s.pod.name: ${env:OTEL_K8S_POD_NAME}
{{- end }}

{{- define "myriarch.metricsPort" -}}
{{ (.Values.ports.metrics).containerPort | default 8888 }}
{{- end }}

{{/* Takes a memory limit as a Kubernetes quantity. */}}
{{- define "myriarch.goMemoryLimit" -}}
{{- $unit := regexFind "[A-Za-z]+$" (toString .) }}
{{- $units := dict "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 }}
{{- $factor := get $units $unit | required "resources.limits.memory: use a unit such as Mi or Gi." }}
{{- $mib := divf (mulf (toString . | trimSuffix $unit) $factor) 1048576 }}
{{- maxf (subf $mib 128) (divf $mib 2) | mulf 0.8 | int }}MiB
{{- end }}

{{/* The files that are read once, at the start. A change of them replaces the pods. */}}
{{- define "myriarch.startupFiles" -}}
updater.yaml: |
  server:
    endpoint: {{ include "myriarch.endpoint" . | quote }}
    tokenFile: /etc/myriarch-token/token
    {{- if .Values.server.ca }}
    tls: { caFile: /etc/myriarch/ca.crt }
    {{- end }}
  distribution: {{ .Values.distribution | quote }}
  stateDir: /var/lib/myriarch/state
  installDir: /var/lib/myriarch/install
  supervisor:
    manager: process
    command: [/usr/local/bin/opampsupervisor, --config, /etc/myriarch/supervisor.yaml]
    storageDir: /var/lib/myriarch/supervisor
    stopTimeout: 30s
  collector:
    healthUrl: http://127.0.0.1:13133/
  {{- $update := dict "healthSuccesses" 7 }}
  {{- if .Values.trustedRoot }}{{ $_ := set $update "trustedRootFile" "/etc/myriarch/trusted_root.json" }}{{ end }}
  update: {{- mergeOverwrite $update .Values.update | toYaml | nindent 4 }}
  {{- if .Values.remoteSamples }}
  diagnostics: { logs: {{ .Values.remoteLogs }}, samples: true }
  {{- else if .Values.remoteLogs }}
  diagnostics: { logs: true }
  {{- end }}
  container:
    imageDir: /usr/share/myriarch/image
    versionSource: {{ .Values.versionSource }}
    readiness: { listen: ":{{ .Values.probePort }}", drainDelay: {{ include "myriarch.drainSeconds" . }}s }
    {{- if .Values.fallbackConfig }}
    fallbackConfigFile: /etc/myriarch/fallback.yaml
    {{- end }}
supervisor.yaml: |
  server:
    endpoint: {{ include "myriarch.endpoint" . | quote }}
    headers:
      Authorization: Bearer ${ENROLLMENT_TOKEN}
    {{- if .Values.server.ca }}
    tls: { ca_file: /etc/myriarch/ca.crt }
    {{- end }}
  capabilities:
    accepts_remote_config: true
    reports_available_components: true
    reports_effective_config: true
    reports_health: true
    accepts_restart_command: true
  storage:
    directory: /var/lib/myriarch/supervisor
  agent:
    executable: /var/lib/myriarch/install/current/{{ .Values.distribution }}
    config_files: [/etc/myriarch/base.yaml]
    {{- with .Values.command.extraArgs }}
    args: {{ toJson . }}
    {{- end }}
    {{- with and .Values.useGOMEMLIMIT ((.Values.resources).limits).memory }}
    env: { GOMEMLIMIT: {{ include "myriarch.goMemoryLimit" . }} }
    {{- end }}
    description:
      identifying_attributes:
        service.name: {{ .Values.distribution | quote }}
      non_identifying_attributes:
        {{- $zone := dict "cloud.availability_zone" "${env:K8S_NODE_ZONE}" }}
        {{- merge (include "myriarch.attributes" . | fromYaml) .Values.attributes $zone | toYaml | nindent 8 }}
    passthrough_logs: true
    bootstrap_timeout: 20s
    config_apply_timeout: {{ .Values.configApplySeconds | default 20 }}s
base.yaml: |
  extensions:
    health_check:
      endpoint: 127.0.0.1:13133
  service:
    extensions: [health_check]
    {{- if (.Values.podMonitor | default dict).enabled }}
    telemetry:
      metrics:
        # The collector's default reader, but on the pod's address instead of localhost.
        readers:
          - pull:
              exporter:
                prometheus:
                  host: ${env:MY_POD_IP}
                  port: {{ include "myriarch.metricsPort" . }}
                  without_scope_info: true
                  without_type_suffix: true
                  without_units: true
    {{- end }}
{{- with .Values.server.ca }}
ca.crt: {{ toJson . }}
{{- end }}
{{- end }}
