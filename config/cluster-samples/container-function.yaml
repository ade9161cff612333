# A container that scales to zero: a minute after the last request it has no Pod, and the next request waits for one.
# It needs a cluster, and `container` in the chart's `functions.runtimes`. Try, with the address of the gateway:
#   curl -H 'Host: sleepy.localhost' http://ADDRESS/
apiVersion: easegress.megaease.com/v1alpha1
kind: FunctionSpec
metadata:
  name: sleepy
spec:
  runtime: container
  image: ghcr.io/knative/helloworld-go:latest
  port: 8080
  route:
    hosts: [sleepy.localhost]
  scale:
    min: 0
    max: 5
    metric: concurrency
    target: 20
    idleTimeout: 60s
  resources:
    requests: { cpu: 50m, memory: 32Mi }
    limits: { memory: 128Mi }
