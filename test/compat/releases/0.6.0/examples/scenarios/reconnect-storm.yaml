# Tests whether a server recovers its whole fleet: all connections drop at once, three times.
hosts: 10000
connectPerSecond: 90 # two connections per host, below the server's limit (agents.acceptRate, 200)
groups:
  - { name: host, share: 100%, download: hash }
events:
  - { at: 60s, every: 3m, times: 3, do: storm }
end: 12m
