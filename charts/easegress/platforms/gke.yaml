# Google Kubernetes Engine, Standard and Autopilot.
webhook:
  # The control plane of a private cluster only reaches the ports 443 and 10250.
  port: 10250
operator:
  # Replaces the chart's Pod anti-affinity, for which Autopilot may demand 500m of CPU. Spread constraints still apply.
  affinity: { nodeAffinity: {} }
proxy:
  affinity: { nodeAffinity: {} }
