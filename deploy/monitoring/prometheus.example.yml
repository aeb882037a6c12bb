# An example scrape configuration. Use one Prometheus for all nodes, because maximum values reset at each scrape.
global:
  scrape_interval: 15s
rule_files:
  - alerts.yml
scrape_configs:
  - job_name: tessera
    scheme: https
    # Required unless a public CA issued the nodes' HTTPS certificates; see docs/operations/certificates.md.
    #tls_config: { ca_file: /etc/prometheus/https-ca.pem }
    # An API key is required from outside the nodes' http.metrics_clients, and for restricted metrics. Create it with:
    # `tessera admin api-key create prometheus --scope monitoring:read`
    #authorization: { credentials_file: /etc/prometheus/tessera.key }
    # To monitor another cluster, add a separate group of targets with a label such as `labels: { cluster: test }`.
    static_configs:
      - targets:
          - otp1.example.com:7480
          - otp2.example.com:7480
          - otp3.example.com:7480
