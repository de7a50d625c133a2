# Machines that were copied with their storage: they start with the instance UIDs of the first one. The server gives
# those that came later new ones, and the updaters' links follow.
groups:
  - name: image
    hosts: 20
    faults:
      - { kind: clone, share: 50% }
