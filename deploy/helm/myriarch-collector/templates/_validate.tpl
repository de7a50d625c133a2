{{/* Checks what values.schema.json cannot check or explain. Each line of output is one problem. */}}
{{- define "myriarch.upstreamProblems" -}}
{{- range $key, $value := pick .Values "config" "alternateConfig" "configMap" "telemetry" "internalTelemetryViaOTLP" "rewriteDeprecatedComponentNames" }}
{{- if $value }}
{{ $key }}: the collector's configuration comes from Git. Run `helm template` with upstream's chart, give its output to `myrctl import`, and remove this value.
{{- end }}
{{- end }}
{{- range $key, $value := pick .Values "ingress" "serviceMonitor" "prometheusRule" "networkPolicy" "extraManifests" }}
{{- if and $value (or (not (kindIs "map" $value)) $value.enabled) }}
{{ $key }}: this chart does not create such objects. Apply them separately.
{{- end }}
{{- end }}
{{- if .Values.lifecycleHooks }}
lifecycleHooks: the updater drains the pod before it stops. Set drainSeconds instead.
{{- end }}
{{- if and .Values.command.name (ne .Values.command.name .Values.distribution) }}
command.name: set distribution to the name of the collector in your image instead.
{{- end }}
{{- if regexMatch "(^|/)(otel|opentelemetry-collector-releases)/opentelemetry-collector" .Values.image.repository }}
image.repository: upstream's image has no supervisor or updater. Build deploy/container/Dockerfile.
{{- end }}
{{- range $key, $probe := pick .Values "readinessProbe" "livenessProbe" "startupProbe" }}
{{- if $probe.httpGet }}
{{ $key }}.httpGet: the probes ask the updater, because the collector's health endpoint also answers without pipelines. Remove this value.
{{- end }}
{{- end }}
{{- $presets := list "logsCollection" "hostMetrics" "kubeletMetrics" "kubernetesAttributes" "kubernetesEvents" "clusterMetrics" }}
{{- $options := dict "logsCollection" "checkpointsHostPath" "kubeletMetrics" "allowNodeProxy" }}
{{- range $name, $preset := .Values.presets }}
{{- if has $name $presets }}
{{- range $key, $value := omit $preset "enabled" "storeCheckpoints" (get $options $name) }}
presets.{{ $name }}.{{ $key }}: a preset only adds permissions and mounts. Configure the component in your blueprint.
{{- end }}
{{- else if or $preset.enabled (not (hasKey $preset "enabled")) }}
presets.{{ $name }}: the presets are {{ join ", " $presets }}. For other components, use clusterRole.rules and extraVolumes.
{{- end }}
{{- end }}
{{- end }}

{{- define "myriarch.ownProblems" -}}
{{- $v := .Values }}
{{- if not $v.mode }}
mode: set it to daemonset, deployment or statefulset.
{{- end }}
{{- if not $v.clusterName }}
clusterName: set it to a name that no other cluster has.
{{- end }}
{{- if or (not $v.server.url) (contains "/v1/opamp" $v.server.url) }}
server.url: set it to the server's public address, such as https://fleet.example.com.
{{- end }}
{{- if not $v.image.repository }}
image.repository: set it to your build of deploy/container/Dockerfile.
{{- end }}
{{- if contains "." (include "myriarch.fullname" .) }}
fullnameOverride: set a name without dots, which separate the parts of a host name.
{{- end }}
{{- if and $v.server.ca (not (contains "BEGIN CERTIFICATE" $v.server.ca)) }}
server.ca: this is not a PEM certificate. Pass the file with --set-file.
{{- end }}
{{- if and $v.trustedRoot (not (fromJson $v.trustedRoot).mediaType) }}
trustedRoot: this is not a Sigstore trusted root. Pass the file with --set-file.
{{- end }}
{{- if and $v.fallbackConfig (not ((include "myriarch.fallback" . | fromYaml).service).pipelines) }}
fallbackConfig: this is not a collector configuration with service.pipelines. Pass the file with --set-file.
{{- end }}
{{- range $key, $value := $v.attributes }}
{{- if or (has $key (list "host.name" "service.name" "service.version" "service.instance.id")) (hasKey (include "myriarch.attributes" $ | fromYaml) $key) }}
attributes.{{ $key }}: the chart sets this attribute. Choose another name.
{{- end }}
{{- end }}
{{- range $name, $port := $v.ports }}
{{- if and ($port).enabled (not $port.containerPort) }}
ports.{{ $name }}.containerPort: an enabled port needs a number.
{{- end }}
{{- end }}
{{- if and $v.clusterRole.rules (not $v.clusterRole.create) }}
clusterRole.rules: set clusterRole.create to grant them.
{{- end }}
{{- $drain := include "myriarch.drainSeconds" . | int }}
{{- if lt (int $v.terminationGracePeriodSeconds) (add $drain 35) }}
terminationGracePeriodSeconds: set at least {{ add $drain 35 }}, so that the pod can drain and the collector can send its queue.
{{- end }}
{{- $unreadyAfter := mul (($v.readinessProbe).periodSeconds | default 10) (($v.readinessProbe).failureThreshold | default 3) }}
{{- if and $drain (le $drain $unreadyAfter) }}
drainSeconds: set more than the {{ $unreadyAfter }} seconds that readinessProbe needs to fail, or 0 to stop without draining.
{{- end }}
{{- if and (hasKey $v.podDisruptionBudget "minAvailable") (hasKey $v.podDisruptionBudget "maxUnavailable") }}
podDisruptionBudget: set either minAvailable or maxUnavailable.
{{- end }}
{{- if and $v.presets.logsCollection.checkpointsHostPath (not $v.presets.logsCollection.storeCheckpoints) }}
presets.logsCollection.checkpointsHostPath: set storeCheckpoints to mount it.
{{- end }}
{{- if ($v.podMonitor | default dict).enabled }}
{{- range $key, $value := omit $v.podMonitor "enabled" "metricsEndpoints" "extraLabels" }}
podMonitor.{{ $key }}: the settings are enabled, metricsEndpoints and extraLabels.
{{- end }}
{{- end }}
{{- if eq $v.mode "daemonset" }}
{{- if and $v.useAssignedIds (or $v.persistence.enabled $v.presets.logsCollection.storeCheckpoints) }}
useAssignedIds: the folders on the node need a known owner. Remove this value, and let the service account use host paths.
{{- end }}
{{- range $key, $value := pick $v "autoscaling" "podDisruptionBudget" }}
{{- if $value.enabled }}
{{ $key }}: this needs mode deployment or statefulset.
{{- end }}
{{- end }}
{{- if not (has (($v.rollout.rollingUpdate).maxSurge | default 0 | toString) (list "0" "0%")) }}
rollout.rollingUpdate.maxSurge: two pods on a node would share its identity. Use maxUnavailable.
{{- end }}
{{- else if $v.presets.logsCollection.storeCheckpoints }}
presets.logsCollection.storeCheckpoints: this needs mode daemonset.
{{- end }}
{{- end }}

{{- define "myriarch.validate" -}}
{{- with print (include "myriarch.upstreamProblems" .) (include "myriarch.ownProblems" .) }}
{{- fail (print "invalid values:" .) }}
{{- end }}
{{- end }}
