# Two nodes: quorum needs both, so neither may be evicted.
replicas: 2
