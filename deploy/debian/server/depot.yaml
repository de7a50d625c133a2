# Give each depot its own name, and addresses that the servers and the other depots can reach.
# Beyond loopback, add tls: { certFile: FILE, keyFile: FILE } to both listeners.
# All keys: /usr/share/doc/myriarch-server/reference/configuration.md
nodeId: depot-1
disks: [/var/lib/myriarch-depot]
control: { listen: "127.0.0.1:7701", tokenFile: /etc/myriarch/depot-secrets/depot-control }
read: { listen: "127.0.0.1:7702", tokenFile: /etc/myriarch/depot-secrets/depot-read }
