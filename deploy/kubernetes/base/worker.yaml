# Workflows and their activities. A StatefulSet: what is staged belongs to a host name, and has to find it again.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: myriarch-worker
spec:
  serviceName: myriarch-worker
  replicas: 2
  podManagementPolicy: Parallel # one that does not start holds no other up
  minReadySeconds: 20 # it has no probe; one that ends at once stops the update here
  selector:
    matchLabels: { app.kubernetes.io/name: myriarch-worker }
  template:
    metadata:
      labels: { app.kubernetes.io/name: myriarch-worker }
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false # MYRIARCH_API_PORT and the like would be read as overrides of the configuration
      shareProcessNamespace: true # it runs git; node, as process 1, does not collect what a killed one leaves
      # artifacts.drainTimeout (30m) and two minutes: it stays until depots have what is staged only here, mostly no time
      terminationGracePeriodSeconds: 1920
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app.kubernetes.io/name: myriarch-worker }
      containers:
        - name: worker
          image: myriarch
          args: [src/bin/myriarchd.ts, --config, /etc/myriarch/server.yaml, --roles, worker]
          envFrom:
            - configMapRef: { name: myriarch-installation }
          ports:
            - { name: metrics, containerPort: 9466 }
          resources:
            requests: { cpu: 500m, memory: 1Gi } # the largest repository that is allowed takes nearly that to validate
          securityContext: { readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          volumeMounts:
            - { name: config, mountPath: /etc/myriarch, readOnly: true }
            - { name: trusted-root, mountPath: /etc/myriarch-trusted-root, readOnly: true }
            - { name: server-secrets, mountPath: /run/secrets/myriarch-server, readOnly: true }
            - { name: depot-secrets, mountPath: /run/secrets/myriarch-depots, readOnly: true }
            - { name: staging, mountPath: /var/lib/myriarch }
            - { name: tmp, mountPath: /tmp }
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
  volumeClaimTemplates:
    - metadata:
        name: staging
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 20Gi }
---
# Only because a StatefulSet names one: nobody calls a worker.
apiVersion: v1
kind: Service
metadata:
  name: myriarch-worker
spec:
  clusterIP: None
  selector: { app.kubernetes.io/name: myriarch-worker }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: myriarch-worker
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: myriarch-worker }
