# Read by the pod with this name. Replication uses the zone that the depot is registered with (../README.md).
nodeId: myriarch-depot-0
disks: [/disks/a/data, /disks/b/data]
control: { listen: "0.0.0.0:7701", tokenFile: /run/secrets/myriarch-depots/control_token }
read: { listen: "0.0.0.0:7702", tokenFile: /run/secrets/myriarch-depots/read_token }
metrics: { listen: "0.0.0.0:9465" }
