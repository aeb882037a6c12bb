# Five nodes on fast local disks, spread across zones.
replicas: 5
zoneLabel: topology.kubernetes.io/zone
persistence: { storageClass: local-nvme, size: 50Gi }
config:
  cluster: { timing: wan, threads: 4, snapshot_log_mib: 256 }
  session: { lifetime_seconds: 900, refresh_seconds: 120 }
resources:
  requests: { cpu: "2", memory: 4Gi }
  limits: { memory: 4Gi }
