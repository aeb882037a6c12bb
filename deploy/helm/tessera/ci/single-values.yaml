# A single node, for evaluation on one host.
replicas: 1
antiAffinity: soft
persistence: { enabled: false }
