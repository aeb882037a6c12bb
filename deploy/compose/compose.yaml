# A single-machine demo: three nodes behind HAProxy, monitored by Prometheus and Grafana.
#
#   docker build --file deploy/image/Dockerfile --tag tessera:0.5.0 .
#   cd deploy/compose && sudo ./prepare && docker compose up
#
# Clients: https://localhost:8443 (CA: secrets/ca.pem). Prometheus: http://localhost:9090. Grafana: http://localhost:3000.
# Log in as `admin` with the password `try tessera`, and add an application for each client.

name: tessera

x-node: &node
  image: tessera:0.5.0
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: on-failure
  stop_grace_period: 30s

x-settings: &settings
  TESSERA_NODE_DATA_DIR: /var/lib/tessera/data
  TESSERA_CLUSTER_ID: 7c9e6679-7425-40de-944b-e07fc1f90ae7
  TESSERA_CLUSTER_KEY_FILE: /run/secrets/tessera/cluster.key
  TESSERA_CLUSTER_CA_FILE: /run/secrets/tessera/ca.pem
  TESSERA_CLUSTER_CERTIFICATE_FILE: /run/secrets/tessera/node.pem
  TESSERA_CLUSTER_PRIVATE_KEY_FILE: /run/secrets/tessera/node-key.pem
  TESSERA_HTTP_CERTIFICATE_FILE: /run/secrets/tessera/node.pem
  TESSERA_HTTP_PRIVATE_KEY_FILE: /run/secrets/tessera/node-key.pem
  # The proxy's fixed address. Other containers get addresses from the low end of the subnet.
  TESSERA_HTTP_TRUSTED_PROXIES: 172.30.7.250
  TESSERA_MEMBERS: >-
    [{id = 1, cluster = "otp1:7580", http = "https://otp1:7480"}, {id = 2, cluster = "otp2:7580", http = "https://otp2:7480"},
    {id = 3, cluster = "otp3:7580", http = "https://otp3:7480"}]

services:
  otp1:
    <<: *node
    environment:
      <<: *settings
      TESSERA_NODE_ID: 1
      TESSERA_CLUSTER_ADVERTISE: otp1:7580
      TESSERA_CLUSTER_BOOTSTRAP: "true"
      TESSERA_ADMIN_PASSWORD: try tessera
    volumes: ["otp1:/var/lib/tessera", "./secrets/otp1:/run/secrets/tessera:ro", "./node.toml:/etc/tessera/node.toml:ro"]
  otp2:
    <<: *node
    environment: { <<: *settings, TESSERA_NODE_ID: 2, TESSERA_CLUSTER_ADVERTISE: "otp2:7580" }
    volumes: ["otp2:/var/lib/tessera", "./secrets/otp2:/run/secrets/tessera:ro", "./node.toml:/etc/tessera/node.toml:ro"]
  otp3:
    <<: *node
    environment: { <<: *settings, TESSERA_NODE_ID: 3, TESSERA_CLUSTER_ADVERTISE: "otp3:7580" }
    volumes: ["otp3:/var/lib/tessera", "./secrets/otp3:/run/secrets/tessera:ro", "./node.toml:/etc/tessera/node.toml:ro"]

  proxy:
    image: haproxy:3.0
    depends_on: [otp1, otp2, otp3]
    networks: { default: { ipv4_address: 172.30.7.250 } }
    ports: ["8443:8443"]
    volumes: ["./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro", "./secrets/proxy:/etc/haproxy:ro"]

  prometheus:
    image: prom/prometheus:v3.5.0
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../monitoring/alerts.yml:/etc/prometheus/alerts.yml:ro
      - ./secrets/proxy/tessera-ca.pem:/etc/prometheus/ca.pem:ro

  grafana:
    image: grafana/grafana:12.1.0
    ports: ["127.0.0.1:3000:3000"]
    environment: { GF_AUTH_ANONYMOUS_ENABLED: "true", GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer }
    volumes:
      - ./grafana.yml:/etc/grafana/provisioning/datasources/tessera.yml:ro
      - ./dashboards.yml:/etc/grafana/provisioning/dashboards/tessera.yml:ro
      - ../monitoring/grafana-dashboard.json:/var/lib/grafana/dashboards/tessera.json:ro

networks:
  default: { ipam: { config: [{ subnet: 172.30.7.0/24 }] } }

volumes: { otp1: {}, otp2: {}, otp3: {} }
