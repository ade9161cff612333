# Azure Kubernetes Service.
proxy:
  # Time for the load balancer to notice that a node has lost its proxy.
  graceSeconds: 20
