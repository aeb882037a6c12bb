# All values with their defaults. `deploy/tests/chart/readme.py` generates the table in README.md from the `# --` comments.

# -- Number of nodes. 3 tolerate one failure and 5 tolerate two; an even number tolerates no more than the odd number below
# it.
replicas: 3

image:
  # -- Repository to which you pushed the image; see docs/get-started/kubernetes.md.
  repository: tessera
  # -- Image tag. Defaults to the chart's `appVersion`.
  tag: ""
  # -- Image digest (`sha256:…`). Takes precedence over the tag.
  digest: ""
  # -- Image pull policy.
  pullPolicy: IfNotPresent
  # -- Names of the image pull Secrets for a private registry.
  pullSecrets: []

# -- Base name for all resources. Defaults to the release name.
fullnameOverride: ""
# -- DNS domain of the Kubernetes cluster.
clusterDomain: cluster.local
# -- Always listen on IPv6. By default, nodes listen on IPv6 and IPv4, and fall back to IPv4 if the host has no IPv6.
ipv6: false

keys:
  # -- Existing Secret with `cluster-id`, `cluster.key`, `ca.pem` and `ca-key.pem`. If empty, the chart generates one on
  # first install and never changes it. Always set this if manifests are rendered without cluster access (`helm template`,
  # GitOps).
  existingSecret: ""
  certManager:
    # -- Have cert-manager issue the cluster CA. `cluster-id` and `cluster.key` still come from the Secret above.
    enabled: false
    # -- Issuer for the CA. Defaults to a self-signed issuer that the chart creates.
    issuerRef: {}
  wrap:
    # -- The `[key_wrap]` settings, if an HSM or KMS wraps `cluster.key`; see docs/operations/cluster-key.md. Requires
    # `keys.existingSecret`. Create the key file with `tessera key new cluster.key --config FILE`; `ci/key-wrap-values.yaml`
    # is an example. To convert a release, wrap a copy of its key file, and delete the old Secret afterwards.
    settings: {}
    # -- Existing Secret with the PIN or other credentials, mounted in `/run/secrets/key-wrap`.
    existingSecret: ""
    # -- Environment variables for the module or command, in the format of a container's `env`.
    env: []
    # -- Volumes with the module or command, in the format of a pod's `volumes`. The image has glibc but no shell, so mount
    # the module's libraries too, or add them in a derived image.
    volumes: []
    # -- Mounts for these volumes, in the format of a container's `volumeMounts`.
    volumeMounts: []

admin:
  # -- Login name of the initial administrator. Set it before the first install.
  user: admin
  # -- Existing Secret with `username` and `password`. If empty, the chart generates an immutable one with a random
  # password. Always set this for GitOps. A Secret that you created yourself can be edited in place.
  existingSecret: ""

jobs:
  # -- Existing Secret with `api-key`, which the chart's jobs and joining pods use: `tsk.chart-jobs.` and at least 32 random
  # letters and digits. If empty, the chart generates one. Always set this for GitOps. The key can manage nodes and take
  # backups. With `apply.file`, it can also change the configuration.
  existingSecret: ""

http:
  tls:
    # -- Source of the HTTPS certificate: `own` (issued by the cluster CA), `secret`, `certManager`, or `off` for plain
    # HTTP. With `off`, passwords cross the pod network unencrypted. Otherwise, clients that use an internal name such as
    # `otp.login.svc` get the certificate from the cluster CA. Renewed certificates are used without a restart.
    mode: own
    # -- Secret of type `kubernetes.io/tls`, for mode `secret`.
    secretName: ""
    # -- cert-manager issuer, for mode `certManager`.
    issuerRef: {}
    # -- Host names that external clients use to reach the cluster.
    hosts: []
  # -- Addresses and networks of proxies whose `X-Forwarded-For` header is trusted, such as the ingress controller's pods.
  trustedProxies: []
  # -- Seconds that a terminating node keeps serving while it is removed from the Service. At least 6, because two readiness
  # probes of `/readyz` must fail first (startup and liveness probes use `/healthz`). No `preStop` hook is needed.
  drainSeconds: 10

# -- Additional keys for the node configuration file, by section; see docs/reference/configuration.md.
config: {}
# config:
#   cluster: { timing: wan }
#   log: { format: json }

# -- Files to mount in `/srv/tessera`, keyed by name, such as passwd files for resolvers.
files: {}

service:
  # -- `ClusterIP`, `LoadBalancer` or `NodePort`. The last two preserve client addresses.
  type: ClusterIP
  # -- Service port. Defaults to 443, or 80 for plain HTTP.
  port: null
  # -- Annotations for the Service.
  annotations: {}
  # -- Networks allowed to connect to the load balancer.
  loadBalancerSourceRanges: []

radius:
  # -- Serve RADIUS on UDP ports 1812 and 1813 (accounting) through a separate Service.
  enabled: false
  # -- `LoadBalancer`, `NodePort` or `ClusterIP`.
  type: LoadBalancer
  # -- Annotations for the RADIUS Service.
  annotations: {}
  # -- Networks allowed to send RADIUS requests. Defaults to all.
  sourceRanges: []
  # -- Name of an entry in `files` with the CA certificates of RADIUS clients. Enables RADIUS over TLS on port 2083.
  clientCaFile: ""

ingress:
  # -- Create an Ingress. Also set `http.trustedProxies`, or policies will see the controller's address instead of the
  # client's.
  enabled: false
  # -- Ingress class name.
  className: ""
  # -- Annotations for the Ingress.
  annotations: {}
  # -- Host names for the Ingress.
  hosts: []
  # -- Secret with the TLS certificate. If empty, the controller's default certificate is used.
  tlsSecret: ""
  # -- Add an ingress-nginx snippet that sets an idempotency key, so that a GET login retried on another node is processed
  # only once. The controller must allow snippets. That takes `allow-snippet-annotations` and `annotations-risk-level:
  # Critical`. Without the snippet, send logins by POST, or the second node rejects the OTP as used.
  snippets: false

gateway:
  # -- Create an HTTPRoute for the Gateway API. The gateway must reach the nodes over HTTPS, so the chart adds a
  # `BackendTLSPolicy` (Gateway API 1.4).
  enabled: false
  # -- Gateways to attach the route to.
  parentRefs: []
  # -- Host names for the route.
  hosts: []
  # -- ConfigMap with the cluster CA (`ca.crt`), which the gateway uses to verify the nodes. The chart creates one if it
  # generates the keys.
  caConfigMap: ""
  # -- Request timeout of the route. Set `10m` if your gateway supports route timeouts. If empty, the gateway's default
  # applies, which may cut off imports and logins that wait for a push.
  timeout: ""

persistence:
  # -- Store data on persistent volumes. If disabled, a deleted pod loses its data and rejoins as a new node; use that only
  # for testing.
  enabled: true
  # -- Size of each node's volume. Changing this value does not resize existing volumes; see docs/operations/kubernetes.md.
  size: 8Gi
  # -- Storage class. Choose a fast one, because every login waits for this disk. Defaults to the cluster's default class.
  storageClass: ""

# -- Pod anti-affinity: `hard` never schedules two nodes on one host; `soft` avoids it where possible.
antiAffinity: hard
# -- Topology key for spreading pods across zones. Leave empty to disable spreading.
spreadOver: topology.kubernetes.io/zone
# -- Pod label that holds the node's zone, such as `topology.kubernetes.io/zone`. Kubernetes copies that label from hosts to
# pods if its feature gate `PodTopologyLabelsAdmission` is on.
zoneLabel: ""
# -- Node selector for the pods.
nodeSelector: {}
# -- Tolerations for the pods.
tolerations: []
# -- Priority class for the pods.
priorityClassName: ""

# -- CPU and memory for each node; see docs/operations/scaling.md.
resources:
  requests: { cpu: 250m, memory: 512Mi }
  limits: { memory: 2Gi }

scaleDown:
  # -- When an upgrade runs the job that makes nodes leave the cluster when their pods are deleted: `auto` (when `replicas`
  # decreases), `always` (for Argo CD, which cannot detect that), or `never`. Rollbacks also run the job, unless this is
  # `never`. Skip the job only if the pods are lost for good. Without it, a leader with a quorum removes surplus voters
  # within about two minutes, but never below three. Going from five to three that way tolerates no failure in the meantime.
  job: auto

# -- Allow an upgrade to restart pods even if other pods are down and the cluster would temporarily lose quorum. Kubernetes
# restarts the highest ordinal first, even if a lower one is down. Set this only if the upgrade itself fixes that pod.
upgradeWhileDegraded: false

rbac:
  # -- Create a Role that lets the first pod record in a ConfigMap that this release has a cluster. This prevents a second,
  # empty cluster from being created if all volumes are lost. If disabled, create the ConfigMap manually; see
  # docs/operations/kubernetes.md. A pod continues without the ConfigMap if the Kubernetes API denies access or does not
  # respond for 30 seconds. `helm install` removes one left by an uninstalled release. The service account survives a
  # rollback or an uninstall, because pods may still refer to it.
  create: true

networkPolicy:
  # -- Create a NetworkPolicy that restricts the cluster port to the cluster's own nodes.
  enabled: true
  # -- Peers allowed to reach the client port, in the format of a NetworkPolicy's `from`. Defaults to all. The chart's jobs
  # are always allowed, and retry for 30 seconds in case the policy engine admits them late.
  clients: []

apply:
  # -- Contents of a configuration file (docs/guides/config-file.md) to apply after each install, upgrade and rollback. It
  # is stored in a ConfigMap, so give secrets by reference. If Tessera rejects the file, nothing changes and the release
  # fails; the log of the `apply` job shows why. Setting the first file restarts the pods.
  file: ""
  # -- Also remove the items that the file lacks.
  prune: false
  # -- Names of existing Secrets whose keys the file can use as `{ from_file = "KEY" }`. Keys must be unique across them. A
  # changed Secret takes effect with the next upgrade.
  secrets: []

backup:
  # -- Take a backup now, and then on a schedule. Without `persistence`, this also needs a claim or a storage class below.
  enabled: true
  # -- Backup schedule, in cron syntax.
  schedule: "17 2 * * *"
  # -- Number of backups to keep.
  keep: 14
  # -- Existing Secret with `backup.key`. If empty, the chart generates one; keep a copy of it outside the cluster.
  # Always set this for GitOps.
  existingSecret: ""
  # -- Existing PersistentVolumeClaim for backups. If empty, the chart creates one.
  existingClaim: ""
  # -- Size of the claim that the chart creates.
  size: 8Gi
  # -- Storage class of the claim that the chart creates. Defaults to `persistence.storageClass`.
  storageClass: ""

restore:
  # -- Name of a backup file to initialise a new cluster from. Requires one replica and the release's own keys; see
  # docs/operations/kubernetes.md. An interrupted restore starts again automatically.
  file: ""
  # -- PersistentVolumeClaim that holds the backup.
  claim: ""
  # -- Secret with the `backup.key` that encrypted the backup.
  keySecret: ""
  # -- Number of OTPs to skip on every token, because they may have been used after the backup was taken.
  advanceCounters: 10

recover:
  # -- Pod whose volume becomes the cluster after most volumes were lost. Requires keys with a new cluster ID; see
  # docs/operations/kubernetes.md.
  pod: ""
  # -- Number of OTPs to skip on every token, because the lost nodes may have accepted them.
  advanceCounters: 10

export:
  # -- Stopped pod whose data and audit log a job copies to the backup volume. Set it only for `helm template`.
  pod: ""

monitoring:
  # -- Create a ServiceMonitor for the Prometheus operator.
  serviceMonitor: false
  # -- Create a PrometheusRule with the alerts from deploy/monitoring.
  rules: false
  # -- Create a ConfigMap with the dashboard, labelled for Grafana's sidecar.
  dashboard: false
  # -- Labels to add to these resources so that Prometheus and Grafana select them.
  labels: {}

# -- Annotations for the pods.
podAnnotations: {}
# -- Additional environment variables for the server, in the format of a container's `env`.
extraEnv: []
