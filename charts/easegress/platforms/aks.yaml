# Azure Kubernetes Service.
proxy:
  service:
    # Preserves client addresses. The load balancer then probes the nodes' health port, and needs no path such as /healthz.
    externalTrafficPolicy: Local
  # Time for the load balancer to notice that a node has lost its proxy.
  graceSeconds: 20
