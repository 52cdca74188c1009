# Prometheus for a Coracle cluster: `prometheus --config.file=prometheus.yaml`. If you have a
# Prometheus already, copy the job and the rules. Give each cluster its own job, and begin its name
# with `coracle`: the rules and the dashboard tell clusters apart by it.
global:
  scrape_interval: 15s

rule_files: [alerts.yaml]

scrape_configs:
  - job_name: coracle
    scheme: https
    tls_config:
      ca_file: tls/ca.crt  # from `coracle certificates`
      server_name: member.coracle  # which is in the certificate of each server
    static_configs:
      - targets: [db1.example:7180, db2.example:7180, db3.example:7180]
    # In Kubernetes, use this instead of static_configs. `default` is the namespace of the cluster.
    # dns_sd_configs:
    #   - names: [_http._tcp.coracle.default.svc.cluster.local]
