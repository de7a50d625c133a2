# REST API, web UI, webhook, OpAMP and downloads. Stateless: any replica can serve any agent.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: myriarch-api
spec:
  replicas: 2
  strategy:
    rollingUpdate: { maxUnavailable: 0, maxSurge: 1 }
  selector:
    matchLabels: { app.kubernetes.io/name: myriarch-api }
  template:
    metadata:
      labels: { app.kubernetes.io/name: myriarch-api }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false # MYRIARCH_API_PORT and the like would be read as overrides of the configuration
      shareProcessNamespace: true # previews run git, and node as process 1 does not reap orphaned processes
      terminationGracePeriodSeconds: 45
      securityContext: { runAsNonRoot: true, runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000, seccompProfile: { type: RuntimeDefault } }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: myriarch-api }
      containers:
        - name: api
          image: myriarch
          args: [myriarchd, --config, /etc/myriarch/server.yaml, --roles, api]
          envFrom:
            - configMapRef: { name: myriarch-installation }
          ports:
            - { name: http, containerPort: 8080 }
            - { name: metrics, containerPort: 9464 }
          startupProbe: # the first start of a release migrates the database before it listens
            httpGet: { path: /healthz, port: http }
            periodSeconds: 5
            failureThreshold: 60
          livenessProbe: # not /readyz: a restart does not fix a database outage
            httpGet: { path: /healthz, port: http }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            timeoutSeconds: 4 # the endpoint responds within two seconds, even without a database
          lifecycle:
            preStop: # keep serving until proxies know that this pod is terminating
              exec: { command: [sleep, "5"] }
          resources:
            requests: { cpu: 250m, memory: 1Gi } # includes artifacts.downloadCacheSize (512MiB)
          securityContext: { readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          volumeMounts:
            - { name: config, mountPath: /etc/myriarch, readOnly: true }
            - { name: trusted-root, mountPath: /etc/myriarch-trusted-root, readOnly: true }
            - { name: server-secrets, mountPath: /run/secrets/myriarch-server, readOnly: true }
            - { name: depot-secrets, mountPath: /run/secrets/myriarch-depots, readOnly: true }
            - { name: tmp, mountPath: /tmp }
            - { name: marks, mountPath: /var/lib/myriarch/api-processes } # tells a restarted container whether a stop was lost
      volumes:
        - name: config
          configMap: { name: myriarch-server }
        - name: trusted-root
          configMap: { name: myriarch-trusted-root }
        - name: server-secrets
          secret: { secretName: myriarch-server }
        - name: depot-secrets
          secret: { secretName: myriarch-depots }
        - name: tmp
          emptyDir: {}
        - name: marks
          emptyDir: {}
---
apiVersion: v1
kind: Service
metadata:
  name: myriarch-api
spec:
  selector: { app.kubernetes.io/name: myriarch-api }
  ports:
    - { name: http, port: 8080, targetPort: http }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: myriarch-api
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: myriarch-api }
