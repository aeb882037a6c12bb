# Scheduling, files, backups and most other options together.
replicas: 5
spreadOver: ""
nodeSelector: { disk: nvme }
tolerations: [{ key: dedicated, operator: Equal, value: otp, effect: NoSchedule }]
priorityClassName: system-cluster-critical
podAnnotations: { example.com/team: identity }
extraEnv: [{ name: TESSERA_LOG_LEVEL, value: debug }]
files:
  users: |
    alice:*:1001:1001:Alice Example,,,,alice@example.com:/home/alice:/bin/sh
backup: { schedule: "@hourly", keep: 48, size: 20Gi, storageClass: slow }
monitoring: { serviceMonitor: true, rules: true, dashboard: true }
service: { type: NodePort, port: 8443 }
http: { drainSeconds: 25 }
