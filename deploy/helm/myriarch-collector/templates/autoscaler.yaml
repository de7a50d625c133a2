{{- $scaling := .Values.autoscaling }}
{{- if $scaling.enabled }}
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ include "myriarch.fullname" . | quote }}
  {{- include "myriarch.metadata" . | nindent 2 }}
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: {{ include "myriarch.kind" . }}, name: {{ include "myriarch.fullname" . | quote }} }
  minReplicas: {{ $scaling.minReplicas | default (min $scaling.maxReplicas (include "myriarch.defaultReplicas" .)) }}
  {{- pick $scaling "maxReplicas" "behavior" | toYaml | nindent 2 }}
  metrics:
    {{- range $name, $percent := dict "cpu" $scaling.targetCPUUtilizationPercentage "memory" $scaling.targetMemoryUtilizationPercentage }}
    {{- if $percent }}
    - { type: Resource, resource: { name: {{ $name }}, target: { type: Utilization, averageUtilization: {{ $percent }} } } }
    {{- end }}
    {{- end }}
    {{- with $scaling.additionalMetrics }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end }}
