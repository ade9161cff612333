# What production needs beyond the defaults. Pass your own values after this file.
# The cluster needs metrics-server for the autoscaler, and the CRDs of the Prometheus operator for the alerts.
# The memory is for up to 5,000 routes, 3,000 connections per proxy, and the cache. With Consumers, limits per client,
# cached verdicts of ForwardAuth and a waiting room, it is for 3,000 routes and 2,000 connections (docs/operations/sizing.md).
operator:
  resources:
    requests: { cpu: 200m, memory: 512Mi }
    limits: { memory: 1Gi }
proxy:
  resources:
    # The autoscaler measures CPU against this request.
    requests: { cpu: '1', memory: 1Gi }
    # Without a limit, a proxy cannot tell when memory is short.
    limits: { memory: 1Gi }
  autoscaling: { enabled: true, minReplicas: 3, maxReplicas: 10 }
console:
  enabled: true
metrics:
  enabled: true
  # Give these two the `labels` by which your Prometheus selects monitors and rules.
  serviceMonitor: { enabled: true }
  prometheusRule: { enabled: true }
  dashboards: { enabled: true }
