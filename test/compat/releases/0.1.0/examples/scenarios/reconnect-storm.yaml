# Whether a server takes its whole fleet back: every connection is cut three times, in the same moment.
hosts: 10000
connectPerSecond: 90 # two connections each: below what a server lets in (agents.acceptRate, 200)
groups:
  - { name: host, share: 100%, download: hash }
events:
  - { at: 60s, every: 3m, times: 3, do: storm }
end: 12m
