{{- include "myriarch.validate" . }}
{{- $v := .Values -}}
apiVersion: apps/v1
kind: {{ include "myriarch.kind" . }}
metadata:
  name: {{ include "myriarch.fullname" . | quote }}
  {{- include "myriarch.metadata" . | nindent 2 }}
  {{- with $v.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- if and (ne $v.mode "daemonset") (not $v.autoscaling.enabled) }}
  replicas: {{ include "myriarch.replicas" . }}
  {{- end }}
  revisionHistoryLimit: {{ $v.revisionHistoryLimit }}
  {{ eq $v.mode "deployment" | ternary "strategy" "updateStrategy" }}:
    type: {{ $v.rollout.strategy }}
    {{- with $v.rollout.rollingUpdate }}
    rollingUpdate: {{- toYaml . | nindent 6 }}
    {{- end }}
  selector:
    matchLabels: {{- include "myriarch.selectorLabels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "myriarch.selectorLabels" . | fromYaml) $v.podLabels $v.additionalLabels | toYaml | nindent 8 }}
      annotations:
        checksum/config: {{ include "myriarch.startupFiles" . | sha256sum | quote }}
        {{- with $v.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec: {{- include "myriarch.podSpec" . | nindent 6 }}
  {{- if eq $v.mode "statefulset" }}
  serviceName: {{ include "myriarch.fullname" . }}-headless
  podManagementPolicy: {{ $v.statefulset.podManagementPolicy }}
  {{- if or $v.persistence.enabled $v.statefulset.volumeClaimTemplates }}
  volumeClaimTemplates:
    {{- if $v.persistence.enabled }}
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: myriarch-data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: {{ $v.persistence.size | quote }} } }
        {{- with $v.persistence.storageClassName }}
        storageClassName: {{ quote . }}
        {{- end }}
    {{- end }}
    {{- with $v.statefulset.volumeClaimTemplates }}{{ toYaml . | nindent 4 }}{{ end }}
  {{- end }}
  {{- end }}
