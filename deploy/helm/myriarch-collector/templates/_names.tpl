{{- define "myriarch.name" -}}
{{ .Values.nameOverride | default .Chart.Name }}
{{- end }}

{{/* A StatefulSet's name can have 52 characters. The hash keeps shortened names distinct. */}}
{{- define "myriarch.fullname" -}}
{{- $name := .Values.fullnameOverride | default (list .Release.Name .Values.nameOverride | compact | uniq | join "-") }}
{{- if gt (len $name) 52 }}{{ trunc 43 $name }}-{{ sha256sum $name | trunc 8 }}{{ else }}{{ $name }}{{ end }}
{{- end }}

{{- define "myriarch.namespace" -}}
{{ .Values.namespaceOverride | default .Release.Namespace }}
{{- end }}

{{- define "myriarch.serviceAccount" -}}
{{ .Values.serviceAccount.name | default (ternary (include "myriarch.fullname" .) "default" .Values.serviceAccount.create) }}
{{- end }}

{{- define "myriarch.kind" -}}
{{ get (dict "daemonset" "DaemonSet" "deployment" "Deployment" "statefulset" "StatefulSet") .Values.mode }}
{{- end }}

{{- define "myriarch.image" -}}
{{ .Values.image.repository }}{{ with .Values.image.digest }}@{{ . }}{{ else }}:{{ .Values.image.tag | default .Chart.AppVersion }}{{ end }}
{{- end }}

{{/* Unique across releases, namespaces and clusters. Kubernetes expands the variables. */}}
{{- define "myriarch.hostName" -}}
{{- if eq .Values.mode "daemonset" }}$(K8S_NODE_NAME).{{ include "myriarch.fullname" . }}{{ else }}$(OTEL_K8S_POD_NAME){{ end -}}
.{{ include "myriarch.namespace" . }}.{{ .Values.clusterName }}
{{- end }}

{{/*
A glob for the names of this pod and of the pods that it replaced on its node. Only the characters that Kubernetes
generates match, so that the logs of another workload's pod, such as NAME-web-0, are not excluded.
*/}}
{{- define "myriarch.ownPods" -}}
{{ if eq .Values.mode "daemonset" }}{{ include "myriarch.fullname" . }}-{{ repeat 5 "[bcdfghjklmnpqrstvwxz2456789]" }}{{ else }}$(OTEL_K8S_POD_NAME){{ end }}
{{- end }}

{{- define "myriarch.selectorLabels" -}}
app.kubernetes.io/name: {{ include "myriarch.name" . | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "myriarch.labels" -}}
{{- $own := dict "app.kubernetes.io/managed-by" .Release.Service "helm.sh/chart" (printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_") -}}
{{ merge (include "myriarch.selectorLabels" . | fromYaml) $own .Values.additionalLabels | toYaml }}
{{- end }}

{{/* The metadata of a namespaced object, without its name. */}}
{{- define "myriarch.metadata" -}}
namespace: {{ include "myriarch.namespace" . | quote }}
labels: {{- include "myriarch.labels" . | nindent 2 }}
{{- end }}
