# docs/guides/kubernetes.md explains how to use this chart.

# Required: daemonset, deployment or statefulset.
mode: ""
# Required, and different in each cluster. It is part of every host name, and the attribute k8s.cluster.name.
clusterName: ""

server:
  # Required: the server's public address, such as https://fleet.example.com.
  url: ""
  # An existing Secret with an enrollment token, in the release's namespace.
  tokenSecret: { name: myriarch-enrollment, key: token }
  # PEM text of a private CA: --set-file server.ca=ca.crt
  ca: ""

image:
  # Required: your build of deploy/container/Dockerfile.
  repository: ""
  # Default: the chart's appVersion. A digest takes precedence.
  tag: ""
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []
# File name of the collector in the image, and the distribution that its fleet names.
distribution: otelcol-contrib
command:
  # Arguments of the collector, such as --feature-gates.
  extraArgs: []

# rollout: the fleet sets the collector's version. image: only the image does.
versionSource: rollout
# Sigstore trusted root: --set-file trustedRoot=trusted_root.json. Without it, pods fetch it from the internet.
trustedRoot: ""
# More keys for the updater's `update` section, such as minimumVersion or publicKeys.
update: {}
# What a new pod runs while the server is unreachable: --set-file fallbackConfig=fallback.yaml
fallbackConfig: ""
# More attributes for selectors and templates. A value may read a variable of extraEnvs as ${env:NAME}.
attributes: {}

# A preset adds permissions and mounts. Put the component itself into your blueprint.
presets:
  # Mounts /var/log/pods. storeCheckpoints adds /var/lib/otelcol, which stays on the node, for file_storage.
  # checkpointsHostPath names another folder on the node for it, such as upstream's /var/lib/otelcol. The pod's user
  # becomes the owner of everything in that folder.
  logsCollection: { enabled: false, storeCheckpoints: false, checkpointsHostPath: "" }
  # Mounts the node's root at /hostfs.
  hostMetrics: { enabled: false }
  # Before Kubernetes 1.33, pod metadata needs allowNodeProxy. That permission also lets the pod run commands in others.
  kubeletMetrics: { enabled: false, allowNodeProxy: false }
  kubernetesAttributes: { enabled: false }
  kubernetesEvents: { enabled: false }
  clusterMetrics: { enabled: false }
serviceAccount:
  create: true
  name: ""
  annotations: {}
  # Default: true if the chart grants permissions or you name the account.
  automountServiceAccountToken: null
clusterRole:
  # Adds these rules to those of the presets.
  create: false
  rules: []

# Only a DaemonSet uses hostPort; 0 turns it off.
ports:
  otlp: { enabled: true, containerPort: 4317, servicePort: 4317, hostPort: 4317, protocol: TCP, appProtocol: grpc }
  otlp-http: { enabled: true, containerPort: 4318, servicePort: 4318, hostPort: 4318, protocol: TCP }
  metrics: { enabled: false, containerPort: 8888, servicePort: 8888, protocol: TCP }
service:
  # Default: true, except for a DaemonSet.
  enabled: null
  type: ClusterIP
  annotations: {}
  # Also: clusterIP, internalTrafficPolicy (Local for a DaemonSet), externalTrafficPolicy, trafficDistribution,
  # loadBalancerClass, loadBalancerIP and loadBalancerSourceRanges.

# Keeps the last configuration, the installed versions and the folder OTELCOL_STORAGE_DIR when a pod is replaced.
# A Deployment keeps nothing. A pod without persistence sends its queues on disk during its grace period.
persistence:
  enabled: true
  # DaemonSet: each release gets a folder below this one.
  hostPath: /var/lib/myriarch-collector
  # StatefulSet: the claim of each pod.
  size: 4Gi
  storageClassName: ""
# An emptyDir from which the collector runs if the volume above is mounted noexec, as on GKE. It holds up to two copies.
# If the kubelet's folder is noexec too, set medium: Memory. The copies then count toward the memory limit.
runVolume: {}

# For the Prometheus Operator. The collector then serves its own metrics on the pod's address, at ports.metrics.
podMonitor:
  enabled: false
  metricsEndpoints: [{ port: metrics }]
  extraLabels: {}

# Lets operators read redacted log lines of a pod with `myrctl logs`.
remoteLogs: true
# Lets operators take a sample of a pod's unmasked telemetry with `myrctl sample`. Needs an image of 0.5.0 or later.
remoteSamples: false

# How long the collector has to become healthy with a new configuration. Each change takes at least this long.
# The supervisor's own 5 seconds are too short on a busy node.
configApplySeconds: 20
# How long a pod is unready before its collector stops. The readiness probe must fail within this time.
# Default: 10, or 0 if senders have no other pod: with one replica, or behind a DaemonSet's node-local Service.
drainSeconds: null
# At least drainSeconds plus 35, because the collector gets 30 seconds to stop.
terminationGracePeriodSeconds: 60
# The probes ask the updater on this port. Only their timing can be set.
probePort: 13134
readinessProbe: { periodSeconds: 2, timeoutSeconds: 2, failureThreshold: 2 }
livenessProbe: { periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6 }
startupProbe: {}

# Default: 2, so that the Service stays reachable during a restart. It is 1 without a Service, and with the preset
# clusterMetrics or kubernetesEvents. Set 1 if the pods scrape or sample traces, unless they divide that work.
replicaCount: null
autoscaling:
  enabled: false
  # Default: as for replicaCount.
  minReplicas: null
  maxReplicas: 10
  targetCPUUtilizationPercentage: 80
  # Also: targetMemoryUtilizationPercentage, additionalMetrics and behavior.
podDisruptionBudget:
  # Set minAvailable or maxUnavailable. Default: maxUnavailable 1.
  enabled: false
# How Kubernetes replaces pods after a change of these values. Myriarch's rollouts replace no pod.
rollout: { strategy: RollingUpdate, rollingUpdate: {} }
revisionHistoryLimit: 10
statefulset:
  podManagementPolicy: Parallel
  volumeClaimTemplates: []

# For updater, supervisor and collector together.
resources:
  requests: { cpu: 100m, memory: 256Mi }
# With a memory limit, sets the collector's GOMEMLIMIT to 80% of what remains after 128 MiB for the other two.
useGOMEMLIMIT: true

# Leaves out the three IDs below, so that the cluster assigns them.
# Default: true on OpenShift, unless the pod keeps files or uses the node.
useAssignedIds: null
podSecurityContext:
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
  # runAsNonRoot is true unless you set runAsUser to 0.
securityContext:
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: { drop: [ALL] }

nameOverride: ""
fullnameOverride: ""
namespaceOverride: ""
# Labels of every object, and annotations of the workload.
additionalLabels: {}
annotations: {}

# These go into the pod unchanged.
podLabels: {}
podAnnotations: {}
extraEnvs: []
extraEnvsFrom: []
extraVolumes: []
extraVolumeMounts: []
extraContainers: []
initContainers: []
nodeSelector: { kubernetes.io/os: linux }
tolerations: []
affinity: {}
topologySpreadConstraints: []
priorityClassName: ""
runtimeClassName: ""
schedulerName: ""
hostNetwork: false
hostAliases: []
dnsPolicy: ""
dnsConfig: {}
