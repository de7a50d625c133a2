# The server side: API, workers and depots. You provide PostgreSQL and Temporal. Do not edit this directory; use an
# overlay like ../example. Create the secrets by hand (../README.md).
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [api.yaml, worker.yaml, depot.yaml, network.yaml]
# The names end with a content hash, so a change triggers a rolling update.
configMapGenerator:
  - name: myriarch-server
    files: [server.yaml]
  - name: myriarch-installation
    envs: [installation.env]
  - name: myriarch-depots
    files: [myriarch-depot-0.yaml, myriarch-depot-1.yaml, myriarch-depot-2.yaml]
