# Machines cloned with their storage, so they start with the first machine's instance UIDs. The server assigns new UIDs
# to the later ones, and the updaters' links follow.
groups:
  - name: image
    hosts: 20
    faults:
      - { kind: clone, share: 50% }
