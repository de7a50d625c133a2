{{/* A second pod keeps the Service reachable while the first restarts. It would collect the cluster's data twice. */}}
{{- define "myriarch.defaultReplicas" -}}
{{- $v := .Values }}
{{- if or $v.presets.clusterMetrics.enabled $v.presets.kubernetesEvents.enabled (eq (toString $v.service.enabled) "false") }}1{{ else }}2{{ end }}
{{- end }}

{{- define "myriarch.replicas" -}}
{{ kindIs "invalid" .Values.replicaCount | ternary (include "myriarch.defaultReplicas" .) .Values.replicaCount }}
{{- end }}

{{/* A drain moves senders to another pod. If they can reach only this one, it would only lengthen their outage. */}}
{{- define "myriarch.drainSeconds" -}}
{{- $v := .Values }}
{{- $isAlone := le (int (ternary $v.autoscaling.maxReplicas (include "myriarch.replicas" .) $v.autoscaling.enabled)) 1 }}
{{- if eq $v.mode "daemonset" }}
{{- $isAlone = and $v.service.enabled (eq $v.service.type "ClusterIP") (ne (toString $v.service.internalTrafficPolicy) "Cluster") | default false }}
{{- end }}
{{- kindIs "invalid" $v.drainSeconds | ternary (ternary 0 10 $isAlone) $v.drainSeconds }}
{{- end }}
