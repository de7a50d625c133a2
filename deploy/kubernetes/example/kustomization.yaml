# Copy this directory into your own repository and edit it there.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: myriarch
resources: [../base, gateway.yaml]
# components: [../uploads] # releases come by upload (../README.md)
images:
  - { name: myriarch, newName: registry.example.com/myriarch, newTag: 0.7.0 }
configMapGenerator:
  - name: myriarch-installation
    behavior: merge
    envs: [installation.env]
