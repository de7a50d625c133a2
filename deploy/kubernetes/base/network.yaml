# Ingress rules. Egress is not restricted, because Git, releases, the database and Temporal differ by installation.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: myriarch-api
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: myriarch-api }
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: http }]
    - ports: [{ port: metrics }]
      from: # this namespace and Prometheus's
        - podSelector: {}
        - namespaceSelector:
            matchLabels: { kubernetes.io/metadata.name: monitoring }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: myriarch-worker
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: myriarch-worker }
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: metrics }]
      from:
        - podSelector: {}
        - namespaceSelector:
            matchLabels: { kubernetes.io/metadata.name: monitoring }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: myriarch-depot
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/name: myriarch-depot }
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: control }, { port: read }]
      from: # the server
        - podSelector:
            matchExpressions:
              - { key: app.kubernetes.io/name, operator: In, values: [myriarch-api, myriarch-worker] }
    - ports: [{ port: read }]
      from: # other depots
        - podSelector:
            matchLabels: { app.kubernetes.io/name: myriarch-depot }
    - ports: [{ port: metrics }]
      from:
        - podSelector: {}
        - namespaceSelector:
            matchLabels: { kubernetes.io/metadata.name: monitoring }
