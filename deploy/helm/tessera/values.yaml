# Every key with its default. `# --` lines are the table in README.md; deploy/tests/chart.py writes it.

# -- Nodes of the cluster. 3 survive the loss of one, 5 of two; an even number is no safer than the one below it.
replicas: 3

image:
  # -- The image that deploy/image/Dockerfile makes.
  repository: tessera
  # -- Tag; the chart's `appVersion` unless given.
  tag: ""
  # -- Digest (`sha256:…`), which goes before the tag.
  digest: ""
  # -- When the image is loaded.
  pullPolicy: IfNotPresent
  # -- Names of secrets for a private registry.
  pullSecrets: []

# -- Name of all objects; the release's name unless given.
fullnameOverride: ""
# -- DNS domain of the Kubernetes cluster.
clusterDomain: cluster.local
# -- Listens on IPv6 in any case. Without it the nodes listen on IPv6 and IPv4, and on IPv4 alone where the host has no IPv6.
ipv6: false

keys:
  # -- Secret with `cluster-id`, `cluster.key`, `ca.pem` and `ca-key.pem`. Without it the chart makes one at the first
  # installation and never changes it. Name one whenever manifests are rendered outside of the cluster (`helm template`,
  # GitOps).
  existingSecret: ""
  certManager:
    # -- Lets cert-manager make the CA of the cluster. `cluster-id` and `cluster.key` come from the secret above.
    enabled: false
    # -- Issuer of the CA; a self-signed one of its own unless given.
    issuerRef: {}

admin:
  # -- Login of the first administrator, and of the jobs of this chart.
  user: admin
  # -- Secret with `username` and `password`. Without it the chart makes one with a random password.
  existingSecret: ""

http:
  tls:
    # -- Certificate that clients see: `own` (of the cluster's CA), `secret`, `certManager`, or `off` for plain HTTP.
    mode: own
    # -- Secret of type `kubernetes.io/tls`, for mode `secret`.
    secretName: ""
    # -- Issuer, for mode `certManager`.
    issuerRef: {}
    # -- Names under which clients reach the cluster from outside.
    hosts: []
  # -- Addresses and networks of proxies whose `X-Forwarded-For` is believed, such as the pods of the ingress controller.
  trustedProxies: []
  # -- Seconds a node goes on serving after it was told to stop, so that nobody is sent to it any more before it ends.
  # At least 6: two readiness probes have to fail first.
  drainSeconds: 10

# -- Further keys of the node's configuration file, by section; see docs/configuration.md.
config: {}
# config:
#   cluster: { timing: wan }
#   log: { format: json }

# -- Files for `/srv/tessera`, such as passwd files of resolvers, by name.
files: {}

service:
  # -- `ClusterIP`, `LoadBalancer` or `NodePort`. The latter two keep the clients' addresses.
  type: ClusterIP
  # -- Port; 443, or 80 for plain HTTP, unless given.
  port: null
  # -- Annotations.
  annotations: {}
  # -- Networks that may use a load balancer.
  loadBalancerSourceRanges: []

radius:
  # -- Serves RADIUS on UDP port 1812, by a service of its own.
  enabled: false
  # -- `LoadBalancer`, `NodePort` or `ClusterIP`.
  type: LoadBalancer
  # -- Annotations of that service.
  annotations: {}
  # -- Networks of the gateways; everybody unless given.
  sourceRanges: []
  # -- One of `files`, with the authorities of the gateways: also serves RADIUS over TLS on port 2083.
  clientCaFile: ""

ingress:
  # -- Makes an Ingress. Set `http.trustedProxies` as well, or policies see the controller's address.
  enabled: false
  # -- Class of the controller.
  className: ""
  # -- Annotations.
  annotations: {}
  # -- Host names.
  hosts: []
  # -- Secret with the certificate; none for the controller's default.
  tlsSecret: ""
  # -- For ingress-nginx that accepts snippets: a login by GET that it sends to a second node is still decided once.
  snippets: false

gateway:
  # -- Makes an HTTPRoute for the Gateway API.
  enabled: false
  # -- Gateways it belongs to.
  parentRefs: []
  # -- Host names.
  hosts: []
  # -- ConfigMap with the cluster's CA (`ca.crt`), by which the gateway trusts the nodes. The chart makes it if it makes
  # the keys.
  caConfigMap: ""

persistence:
  # -- Without it a pod that ends loses its data and comes back as a new node: for trying things out only.
  enabled: true
  # -- Size of each node's volume. Larger ones take more than another value: see docs/kubernetes.md.
  size: 8Gi
  # -- Storage class; every login waits for this disk. The cluster's default unless given.
  storageClass: ""

# -- Where pods may run together: `hard` never puts two nodes on one host, `soft` avoids it.
antiAffinity: hard
# -- Label of the nodes by which pods are spread over zones; empty for none.
spreadOver: topology.kubernetes.io/zone
# -- Node labels the pods need.
nodeSelector: {}
# -- Taints the pods tolerate.
tolerations: []
# -- Priority class.
priorityClassName: ""

# -- Processor and memory of a node. A million tokens need about a gigabyte.
resources:
  requests: { cpu: 250m, memory: 512Mi }
  limits: { memory: 2Gi }

scaleDown:
  # -- When the job that removes nodes before their pods go is part of an upgrade: `auto` (if `replicas` becomes less), `always`
  # (for GitOps, which cannot tell), or `never`. But for `never` a rollback has it, too.
  job: auto

# -- Lets an upgrade restart pods although others are down, and no majority would be left meanwhile.
upgradeWhileDegraded: false

rbac:
  # -- Makes a role with which the first pod notes, as a ConfigMap, that the release has a cluster: then lost volumes
  # never lead to a second, empty one. Without it note that by hand: see docs/kubernetes.md.
  create: true

networkPolicy:
  # -- Lets only the cluster's own nodes reach the cluster port.
  enabled: true
  # -- Who may reach the client port, as in `from` of a NetworkPolicy; everybody unless given.
  clients: []

backup:
  # -- Takes backups by a CronJob.
  enabled: false
  # -- When, in the syntax of cron.
  schedule: "17 2 * * *"
  # -- How many are kept.
  keep: 14
  # -- Secret with `backup.key`. Without it the chart makes one: copy it to another place.
  existingSecret: ""
  # -- Claim for the backups; one of its own unless given.
  existingClaim: ""
  # -- Size of its own claim.
  size: 8Gi
  # -- Storage class of its own claim.
  storageClass: ""

restore:
  # -- Name of a backup that a new cluster begins with. Only with one replica and keys of its own: see docs/kubernetes.md.
  file: ""
  # -- Claim with the backup.
  claim: ""
  # -- Secret with the `backup.key` it was encrypted with.
  keySecret: ""
  # -- OTPs of every token that are given up, because they may have been used after the backup.
  advanceCounters: 0

monitoring:
  # -- Makes a ServiceMonitor for the Prometheus operator.
  serviceMonitor: false
  # -- Makes a PrometheusRule with the alerts of deploy/monitoring.
  rules: false
  # -- Makes a ConfigMap with the dashboard, which Grafana's sidecar finds by its label.
  dashboard: false
  # -- Labels of these objects, by which they are selected.
  labels: {}

# -- Annotations of the pods.
podAnnotations: {}
# -- Further environment variables of the server, as in a container's `env`.
extraEnv: []
