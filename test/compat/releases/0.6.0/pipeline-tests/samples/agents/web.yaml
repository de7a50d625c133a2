name: web-1
attributes: { host.name: web-1, os.type: linux }
