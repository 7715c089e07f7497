# A configuration of Prometheus for three nodes on this machine. docs/monitoring.md explains it.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: spanlite
    static_configs:
      - targets: ["127.0.0.1:7480", "127.0.0.1:7481", "127.0.0.1:7482"]
    # For nodes with --certs-dir. Prometheus needs no certificate of its own.
    # scheme: https
    # tls_config: {ca_file: certs/ca.crt}
