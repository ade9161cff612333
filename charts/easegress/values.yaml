# Values of the chart. helm validates them against values.schema.json and rejects unknown ones.

# -- Names and labels ---------------------------------------------------------------------------------------------------

# Appended to the release name in the names of objects.
nameOverride: ''
# Replaces the release name in the names of objects. At most 53 characters.
fullnameOverride: ''
# Namespace of the objects. Default: the namespace of the release.
namespaceOverride: ''
# Labels for every object and Pod, in addition to the ones that Kubernetes recommends.
commonLabels: {}
# Annotations for every object and Pod.
commonAnnotations: {}
# DNS domain of the cluster.
clusterDomain: cluster.local
# Leave the users and groups of Pods and sidecars to the cluster, as OpenShift's SCC restricted-v2 requires.
openshift: false

# -- Image of operator and proxies --------------------------------------------------------------------------------------

global:
  # Overrides image.registry.
  imageRegistry: ''
  # Added to imagePullSecrets below.
  imagePullSecrets: []
image:
  # Registry host, without a trailing slash. Empty: the default registry of the container runtime.
  registry: ''
  # Image name in the registry.
  repository: easegress
  # Default: appVersion of the chart.
  tag: ''
  # Digest such as sha256:…, used instead of the tag.
  digest: ''
  # Pull policy: Always, IfNotPresent or Never.
  pullPolicy: IfNotPresent
  # CPU architectures that the image has, such as [amd64]. Pods stay off other nodes. Empty: Pods may run on any node.
  architectures: []
# Secrets for pulling the image, as names or as {name: …}.
imagePullSecrets: []

# -- Classes, Ingress, namespaces ---------------------------------------------------------------------------------------

# `className` of the HTTPServers to serve. Each release in a cluster needs its own.
className: easegress
ingressClass:
  # Create an IngressClass.
  enabled: true
  # Name of the IngressClass. Default: className.
  name: ''
  # Also serve Ingresses without a class.
  default: false
  # Annotations of the IngressClass.
  annotations: {}
  # Default: megaease.com/ingress-controller, followed by a slash and className unless that is `easegress`.
  controllerValue: ''
# Ingresses of ingress-nginx, unchanged. See docs/start/from-ingress-nginx.md.
nginxClass:
  # Also serve the Ingresses of this class, whether or not its IngressClass exists.
  enabled: false
  # Name of the class, or several, comma-separated: nginx,gitlab-nginx. All are served at the same address.
  name: nginx
  # Count Ingresses without a class as part of it, like --watch-ingress-without-class.
  classless: false
  # Write our address to their status. external-dns then moves all their hosts. If false, their status is never touched.
  publish: false
  # Options of the controller's ConfigMap, as `easegress migrate nginx --configmap` prints them.
  config: {}
  # ConfigMap (namespace/name) with TCP services. Each of its ports needs an entry of proxy.ports with `stream: tcp`.
  tcpServices: ''
  # The same for UDP services, with `stream: udp`.
  udpServices: ''
# Translate the snippet annotations of ingress-nginx into filters.
nginxSnippets: false
# The ports that serve Ingresses, by their names in proxy.ports.
ingressPorts:
  # Port for plain HTTP.
  http: http
  # Port for TLS; must have `https: true`.
  https: https
# Public number of the TLS port, for redirects. 0: the port itself.
ingressPublicPort: 0
# Allow Services of type ExternalName as backends of Ingresses.
externalNames: false
# For routes that another controller would protect: close answers 503, and warn serves them without the protection.
foreignProtections: close
references:
  # Allow filters to take values from ConfigMaps. The operator may then read all ConfigMaps in the namespaces it serves.
  configMaps: false
acme:
  # Read AutoCertManagers, which get certificates from Let's Encrypt or another CA. The operator may then change all Secrets in
  # its own namespace. See docs/guides/acme.md.
  enabled: false
waf:
  # Apply ModSecurity annotations, and read WAFControllers. See docs/guides/firewall.md.
  enabled: false
consumers:
  # Read Consumers and Plans, and keep the totals of their use in ConfigMaps. See docs/guides/publish-an-api.md.
  enabled: false
aiGateway:
  # Read AIGatewayControllers, for the filter AIGatewayProxy, and keep the totals of budgets in a ConfigMap.
  # See docs/guides/ai-gateway.md.
  enabled: false
registries:
  # Read ServiceRegistries, so that pools can use instances in Consul, etcd, Eureka, Nacos, ZooKeeper, DNS or a list at a URL.
  enabled: false
mqtt:
  # Read MQTTProxies. A port for MQTT is an entry of proxy.ports with `mqttNamespace`.
  enabled: false
  persistence:
    # Give the proxy a persistent volume for MQTTProxies with `store.sqlite`. Requires proxy.replicaCount 1. An update then
    # stops the proxy before it starts the new one, which interrupts all traffic (docs/operations/mqtt-storage.md#one-proxy).
    enabled: false
    # Size of the PersistentVolumeClaim <release>-mqtt, which stays when the release is uninstalled.
    size: 2Gi
    # Its StorageClass. Empty: the default of the cluster.
    storageClass: ''
    # A claim of your own to use instead.
    existingClaim: ''
customFilters:
  # Run Custom filters from ConfigMaps in the namespace of the release. Whoever can write ConfigMaps there can then run
  # code in the proxies. Needs references.configMaps.
  enabled: false
# Secret (namespace/name) with the certificate for hosts that have none.
defaultCertificate: ''
# Namespaces to serve. Empty: all. If set, the operator has Roles in these namespaces and no cluster-wide permissions. The
# chart then installs no CRDs, IngressClass or webhook: an administrator must apply the CRDs first, and Ingresses are
# selected by the name of their class. GlobalFilters in the namespace of the release are always read.
watchNamespaces: []
# GlobalFilters in the namespace of the release, without which Ingresses respond with 503: NAME for all classes, or
# CLASS=NAME for one (docs/guides/attach-filters.md#require-a-filter).
requiredFilters: []
# trusted: all namespaces may use the same hosts, and server URLs may lead to any Service. strict: hosts, Services and Pods
# of other namespaces need a ReferenceGrant. Use strict if namespaces belong to different teams.
tenancy: trusted
# A company's HTTP proxy for the gateway's own calls, AI providers and functions (docs/operations/company-network.md).
httpProxy:
  # For example http://proxy.example.com:3128, without a password. Empty means that all calls are direct.
  url: ''
  # A Secret with the keys `username` and `password`, in the namespace of the release.
  credentialsSecret: ''
  # Such a Secret for runners and sidecars. Each reads it in its own namespace, where tenants can read it too.
  tenantCredentialsSecret: ''
  # Domains, addresses and CIDRs that are reached directly. Names of Services need no entry.
  noProxy: []
  # With tenancy: strict, the only domains that tenants may call through the proxy.
  tenantHosts: []
# Private CAs as PEM, for all servers without a configured CA. Use --set-file extraCaCerts=ca.pem.
extraCaCerts: ''
# The address that the operator writes to the status of Ingresses.
publish:
  # Where the address comes from: service, nodes, none or auto. With auto it is nodes for Services of type NodePort,
  # hostPort and hostNetwork, else service.
  from: auto
  # IP addresses and host names to write instead.
  addresses: []
# A port and a ClusterIP Service, <release>-private, for routes that only clients inside the cluster may use.
privateGateway:
  # Open it. Functions with `visibility: cluster` need it. knative.enabled opens it too.
  enabled: false
  # Port that the proxies listen on. The Service has port 80.
  port: 8081
  # With proxy.hostNetwork, the port is open on the nodes. Set this once a firewall closes it to outside clients.
  onNodes: false
# The gateway as the ingress of Knative Serving, in place of Kourier. See docs/guides/container-functions.md#ingress-for-knative.
knative:
  # Serve Knative's Ingresses. The operator may then read them and write their status.
  enabled: false
  # `ingress-class` in Knative's ConfigMap config-network. Default: <name of the IngressClass>.ingress.networking.knative.dev.
  ingressClass: ''
# Gateways and their routes. The chart does not install their CRDs. See docs/guides/gateway-api.md.
gatewayAPI:
  # Serve them. The operator may then read these kinds and write their status, and read ConfigMaps for CA certificates.
  enabled: false
  # Create the GatewayClasses: always, never or auto. auto: if the cluster has their CRD and watchNamespaces is empty.
  createClasses: auto
  # Also serve the GatewayClasses of Easegress's own controller, megaease.com/gateway-controller. Stop that controller first.
  easegressClasses: false
  # Let an ExternalAuth filter without allowedResponseHeaders copy all headers of the auth server's response, as the Gateway
  # API specified before 1.7.1. If this is false and the CRDs are 1.7.1 or newer, such a filter copies no header.
  copyAllAuthHeaders: false
  separate:
    # Offer the class <className>-separate, whose Gateways each get a Service in front of the release's proxies. The operator
    # may then write Services in its own namespace. See docs/guides/gateway-addresses.md.
    enabled: false
  # Classes <className>-<name>, whose Gateways each get a Service in front of proxies that serve only this class. An entry
  # has a name, and may have `proxy` and `service` with values that differ from those of proxy and gatewayAPI.service.
  fleets: []
  # The Services of those Gateways.
  service:
    # LoadBalancer, NodePort or ClusterIP.
    type: LoadBalancer
    # Annotations of the Services. Clouds use them to configure load balancers.
    annotations: {}
    # Labels of the Services.
    labels: {}
    # Local or Cluster. Local preserves client addresses and sends no traffic to nodes without a proxy. With Cluster,
    # clients appear with the address of a node. Default: Local for a LoadBalancer, else Cluster.
    externalTrafficPolicy: ''
    # Load balancer implementation to use. Default: the cluster's.
    loadBalancerClass: ''
    # CIDRs that the load balancers accept. Empty: all.
    loadBalancerSourceRanges: []
    # SingleStack, PreferDualStack or RequireDualStack. Default: the cluster's.
    ipFamilyPolicy: ''
  # Addresses and CIDRs that Gateways may ask for in spec.addresses. Empty: none.
  addresses: []
  # Keys of labels and annotations that Gateways may put on their Service, such as example.com/*. Empty: all, or none with
  # tenancy strict.
  infrastructureKeys: []
  # Namespaces whose Gateways also get a Service of type ExternalName beside them, with the labels and annotations of
  # spec.infrastructure. They must exist. The operator may then write Services there.
  aliasNamespaces: []

# -- Functions ----------------------------------------------------------------------------------------------------------

functions:
  # Namespaces in which FunctionSpecs run. They must exist. Whoever may create a FunctionSpec there can read the Secrets of
  # that namespace. Empty: none.
  namespaces: []
  # Runtimes that they may use: inline, container, knative. With container, the operator may create Deployments and
  # Services in those namespaces; with knative, Knative Services.
  runtimes: [inline]
  # ServiceAccounts that a function may name in serviceAccountName. Other Pods of functions get no token.
  serviceAccounts: []
  # With the runtime inline, each of those namespaces gets a Deployment that runs its inline functions. Its Pods have the
  # security contexts of the operator, and the connect policy of the proxies. Their grace period is
  # proxy.graceSeconds, or 10 s if that is null.
  runner:
    # Pods in each namespace. With two, functions keep answering while a node is drained or a runner restarts.
    replicaCount: 1
    # The runner restarts at 80 % of its memory limit. With a CPU limit, one busy function slows down all others.
    resources:
      requests: { cpu: 100m, memory: 256Mi }
      limits: { memory: 1Gi }
    # Time for running calls to finish when a Pod stops. Set it to the longest timeout of a function.
    deadlineSeconds: 30
    # Create a NetworkPolicy so that only proxies can call functions. It is left out with proxy.hostNetwork.
    networkPolicy: true
    # A sandbox for the Pods, such as gvisor.
    runtimeClassName: ''
    # Minimum level to log. With debug, the log has the output of console.debug.
    logLevel: info
    # Further flags; see `easegress help runner`.
    extraArgs: []
    # Further environment variables of the runner. Functions do not see them.
    extraEnv: []
    # Further volumes. They must exist in each namespace.
    extraVolumes: []
    # Where to mount them. Functions can only read what --allow-read names.
    extraVolumeMounts: []
    # Further labels of the Pods.
    podLabels: {}
    # Annotations of the Pods.
    podAnnotations: {}
    # Labels that a node must have to run these Pods.
    nodeSelector: {}
    # Node taints that Pods tolerate.
    tolerations: []
    # How Pods spread over nodes and zones. A constraint without labelSelector applies to these Pods.
    topologySpreadConstraints: []

# -- Service mesh (docs/guides/mesh.md) -----------------------------------------------------------------------------

mesh:
  # Run the mesh. The operator may then list Pods, and reads those that have a sidecar.
  enabled: false
  # How long certificates of sidecars are valid. They are renewed after two thirds of it.
  certificateLifetime: 24h
  # All networks of Pods and Services, as CIDRs. Connections to other addresses then bypass the sidecars of new Pods. Empty:
  # all connections are intercepted.
  networks: []
  # A webhook adds the sidecar to new Pods in namespaces with the label easegress.megaease.com/mesh: enabled, and to those
  # with the label easegress.megaease.com/mesh-service.
  injection:
    # Create the MutatingWebhookConfiguration. It needs webhook.enabled, and no watchNamespaces.
    enabled: true
    # For Pods with `mesh-service` while no operator responds. Ignore: they start without a sidecar, and get no calls of the
    # mesh. Fail: they are rejected, and their controller tries again. Pods of labelled namespaces are always rejected.
    failurePolicy: Ignore
    # How long the API server waits for a response.
    timeoutSeconds: 10
    # Namespaces whose Pods can get a sidecar. Empty: all but kube-system.
    namespaceSelector: {}
  # Sidecars have the image and the connect policy of the proxies. Changes apply to new Pods.
  sidecar:
    # Annotations of a Pod can override these.
    resources:
      requests: { cpu: 50m, memory: 64Mi }
      limits: { memory: 512Mi }
    # Both the requests and the limits of the sidecar in a Pod of the QoS class Guaranteed, so that the Pod keeps its class.
    guaranteedResources: { cpu: 500m, memory: 256Mi }
    # It meets the Pod Security Standard `restricted`.
    securityContext:
      runAsNonRoot: true
      runAsUser: 65532
      runAsGroup: 65532
      allowPrivilegeEscalation: false
      readOnlyRootFilesystem: true
      capabilities: { drop: [ALL] }
      seccompProfile: { type: RuntimeDefault }
    # Names of Secrets for pulling the image. They must exist in the namespace of each Pod.
    imagePullSecrets: []
    # Minimum level to log.
    logLevel: info
    # Further flags; see `easegress help sidecar`.
    extraArgs: []
    # Further environment variables, as {name: …, value: …}.
    extraEnv: []

# -- CRDs, permissions --------------------------------------------------------------------------------------------------

crds:
  # Install the CRDs. Uninstalling the release keeps them. CRDs of another release stay unchanged if they are at least
  # as new.
  install: true
  # Annotations of the CRDs, in addition to those that keep Helm, Argo CD and Flux from deleting them.
  annotations: {}
rbac:
  # Create the roles that the operator needs. If false, you have to create them.
  create: true
  # Add permissions to the ClusterRoles view, edit and admin: for our kinds, and for those of the Gateway API that tenants need.
  aggregate: true

# -- Admission webhook: reports mistakes when an object is applied ------------------------------------------------------

webhook:
  # Create the webhook's Service and configuration.
  enabled: true
  # Port of the operator for requests of the API server.
  port: 9444
  # What happens to objects while no operator responds. Ignore: they are stored, and conditions report errors later.
  # Fail: they are rejected.
  failurePolicy: Ignore
  # How long the API server waits for a response.
  timeoutSeconds: 2
  # Namespaces whose objects are validated. Empty: all.
  namespaceSelector: {}
  # Annotations of the ValidatingWebhookConfiguration.
  annotations: {}

# -- HTTP interface for MQTT (docs/reference/mqtt-broker.md#http-interface) ------------------------------------------------------------------------

mqttApi:
  # Let services publish messages, and list and end sessions, through the Service <release>-mqtt-api. They send their own
  # token of the cluster, which must allow them to update the MQTTProxy. The operator needs no further permission.
  enabled: false
  # Port of the operator for this interface. It speaks plain HTTP.
  port: 9093

# -- Web console (docs/operations/console.md) -------------------------------------------------------------------------------------

console:
  # Serve the console from the operator, behind the Service <release>-console. People sign in with their own token of the
  # cluster, and only see what they may get. The operator needs no further permission.
  enabled: false
  # Port of the operator for the console. It speaks plain HTTP.
  port: 9092

# -- Operator -----------------------------------------------------------------------------------------------------------

operator:
  # Number of replicas. All of them serve proxies; the leader also writes status.
  replicaCount: 2
  # Port that proxies connect to.
  pushPort: 9443
  # Port of /healthz, /readyz and /metrics.
  adminPort: 9091
  # Port of /debug on loopback, such as 9094, for easegress top. Whoever may forward ports of the operator then sees the
  # objects and statistics of all namespaces. 0: off.
  debugPort: 0
  # Log level: error, warn, info or debug.
  logLevel: info
  # Log format: json or text.
  logFormat: json
  # Traces of changes, and metrics, by OTLP (docs/operations/tracing.md). extraEnv takes further OTEL_* variables.
  otlp:
    # URL of the collector, such as http://otel-collector.observability:4318. Empty: nothing is sent.
    endpoint: ''
    # http/protobuf, http/json or grpc.
    protocol: http/protobuf
    # Secret whose key `headers` has the headers for the collector as name=value, comma-separated.
    headersSecret: ''
    # What to send: traces, metrics or both.
    signals: [traces, metrics]
  # Create a FlowSchema, so that a busy API server handles leader election before other requests.
  flowSchema: false
  # Additional flags for `easegress operator`.
  extraArgs: []
  # Environment variables, as {name: …, value: …}.
  extraEnv: []
  # ConfigMaps and Secrets whose keys become environment variables.
  extraEnvFrom: []
  # Additional volumes of the Pod.
  extraVolumes: []
  # Where to mount them in the container.
  extraVolumeMounts: []
  # Additional containers of the Pod.
  extraContainers: []
  # Containers that run before ours starts.
  initContainers: []
  # postStart and preStop hooks of our container. The image has no shell. terminationGracePeriodSeconds of the Pod grows by
  # the time of preStop.sleep, or by 30 seconds for another preStop hook.
  lifecycle: {}
  # Additional labels of the Deployment.
  labels: {}
  # Annotations of the Deployment.
  annotations: {}
  # Annotations of Pods.
  podAnnotations: {}
  # Additional labels of Pods.
  podLabels: {}
  # Resource requests and limits of a Pod.
  resources:
    requests: { cpu: 100m, memory: 256Mi }
  # Labels that a node must have to run these Pods.
  nodeSelector: {}
  # Node taints that Pods tolerate.
  tolerations: []
  # Affinity rules for scheduling Pods. Empty: with topologySpreadConstraints, replicas prefer different nodes.
  affinity: {}
  # How Pods spread over nodes and zones. A constraint without labelSelector applies to these Pods.
  topologySpreadConstraints:
    - { maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway }
    - { maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: ScheduleAnyway }
  # PriorityClass of Pods. system-cluster-critical exists in every cluster.
  priorityClassName: ''
  # RuntimeClass of Pods, such as gvisor. Default: the runtime of the node.
  runtimeClassName: ''
  # Set to false to run each Pod in its own user namespace. The nodes must support that, and hostNetwork excludes it.
  hostUsers: true
  # Additional entries in /etc/hosts of Pods, as {ip: …, hostnames: […]}.
  hostAliases: []
  # How long a replica may take to hand over leadership and stop.
  terminationGracePeriodSeconds: 30
  # Number of revisions kept for `kubectl rollout undo`.
  revisionHistoryLimit: 10
  podDisruptionBudget:
    # Create a PodDisruptionBudget, so that draining nodes evicts one Pod at a time.
    enabled: true
    # A number or a percentage. Set either this or maxUnavailable.
    minAvailable: ''
    # A number or a percentage. Must be empty if minAvailable is set.
    maxUnavailable: 1
  serviceAccount:
    # Create the ServiceAccount. If false, set the name of an existing one.
    create: true
    # Default: <release>-operator.
    name: ''
    # Annotations of the ServiceAccount.
    annotations: {}
  # Meets the Pod security standard `restricted`, together with securityContext.
  podSecurityContext:
    runAsNonRoot: true
    runAsUser: 65532
    runAsGroup: 65532
    fsGroup: 65532
    seccompProfile: { type: RuntimeDefault }
  # No capabilities, and a read-only root file system.
  securityContext:
    allowPrivilegeEscalation: false
    readOnlyRootFilesystem: true
    capabilities: { drop: [ALL] }
  # How long a container may take to answer /healthz for the first time: five minutes. null: no startup probe.
  startupProbe: { periodSeconds: 1, timeoutSeconds: 5, failureThreshold: 300 }
  # When a container is restarted, based on /healthz.
  livenessProbe: { periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6 }
  # When a Pod receives traffic, based on /readyz.
  readinessProbe: { periodSeconds: 2, timeoutSeconds: 2, failureThreshold: 3 }

# -- Proxies ------------------------------------------------------------------------------------------------------------

proxy:
  # Deployment or DaemonSet. Default: DaemonSet with hostPort or hostNetwork, else Deployment.
  kind: ''
  # Number of proxies, for a Deployment without autoscaling.
  replicaCount: 2
  # Ports that clients connect to, for Service, containers, NetworkPolicy and operator. Each port has a name, port,
  # bindPort (which the process listens on; default: port), https, nodePort, hostPort (default: port), appProtocol and
  # expose (false: not in the Service). These settings apply to all HTTPServers on the port: address, keepAlive,
  # keepAliveTimeout, maxConnections, caCertBase64, tls, trustedPeers, realIpFrom, trustedHops, trustForwardedProto,
  # proxyProtocolFrom, optionalProxyProtocolFrom, limits.
  ports:
    - { name: http, port: 80 }
    - { name: https, port: 443, https: true }
  # Also serve HTTP/3 on all ports with https, and on the HTTPS ports of Gateways. Adds UDP ports with the same numbers.
  http3: false
  service:
    # Create the Service that clients connect to.
    enabled: true
    # LoadBalancer, NodePort or ClusterIP. Default: ClusterIP with hostPort or hostNetwork, else LoadBalancer. If the
    # cluster cannot assign an address to a LoadBalancer, as on kind, `helm --wait` fails after five minutes.
    type: ''
    # Annotations of the Service. Clouds use them to configure load balancers.
    annotations: {}
    # Labels of the Service.
    labels: {}
    # Local or Cluster. Local preserves client addresses and sends no traffic to nodes without a proxy. With Cluster,
    # clients appear with the address of a node. Default: Local for a LoadBalancer, else Cluster.
    externalTrafficPolicy: ''
    # Cluster or Local, for clients inside the cluster.
    internalTrafficPolicy: Cluster
    # None or ClientIP. ClientIP keeps each client on one proxy.
    sessionAffinity: None
    # Default: the cluster assigns one. None: headless.
    clusterIP: ''
    # External IP addresses that are routed to nodes of the cluster. Kubernetes has deprecated them in 1.36.
    externalIPs: []
    # Requests this address, if the cloud still supports the field.
    loadBalancerIP: ''
    # Load balancer implementation to use. Default: the cluster's.
    loadBalancerClass: ''
    # CIDRs that the load balancer accepts. Empty: all.
    loadBalancerSourceRanges: []
    # Which proxies get traffic from inside the cluster, such as PreferSameZone (before Kubernetes 1.34: PreferClose).
    trafficDistribution: ''
    # Set to false if the load balancer does not use node ports.
    allocateLoadBalancerNodePorts: true
    # Node port for health checks of the load balancer with externalTrafficPolicy Local. 0: the cluster assigns one.
    healthCheckNodePort: 0
    # SingleStack, PreferDualStack or RequireDualStack. Default: the cluster's.
    ipFamilyPolicy: ''
    # IPv4 and IPv6 in order of preference. Default: the cluster's.
    ipFamilies: []
  # hostPort and hostNetwork let clients connect to nodes directly. Both need a namespace that allows `privileged` Pods. A
  # rolling update replaces one Pod at a time, and its node has no proxy meanwhile, so clients need several addresses.
  hostPort:
    # Open the ports of proxy.ports on each node. Use this if the cluster cannot assign addresses to load balancers.
    enabled: false
  hostNetwork:
    # Run Pods in the network of their node.
    enabled: false
    # Set to true if net.ipv4.ip_unprivileged_port_start on the nodes is not above our lowest port.
    unprivilegedPorts: false
  # DNS policy of Pods. Default: ClusterFirstWithHostNet with hostNetwork, else ClusterFirst.
  dnsPolicy: ''
  # Additional name servers, search domains and options of Pods. Required with dnsPolicy None.
  dnsConfig: {}
  # Port of /healthz, /readyz and /metrics.
  adminPort: 9090
  # Port of /debug on loopback, for kubectl port-forward. 0: off.
  debugPort: 0
  # Data threads. 0: the main thread serves requests. -1: one less than limits.cpu, or without that limit as many as
  # requests.cpu, at least two; but at most one per 128Mi of limits.memory. Other CPUs of the node are left to others,
  # and each thread uses 30 MB even when idle.
  threads: -1
  # Memory for cached responses in each proxy, in MiB; only used by pools with memoryCache. 0: 256, or an eighth of
  # limits.memory if that is less. Without that limit, at most a quarter of requests.memory.
  cacheSize: 0
  # Log level: error, warn, info or debug.
  logLevel: info
  # Log format: json or text.
  logFormat: json
  # Access log: stdout or off.
  accessLog: stdout
  # text or json. Default: logFormat, so that all logs of a Pod have the same format.
  accessLogFormat: ''
  # Text of a line, with variables such as {{Method}}. It selects text lines. See docs/operations/access-log.md.
  accessLogTemplate: ''
  # More fields for JSON lines, as name: template.
  accessLogFields: {}
  # Fraction of the requests to log, from 0 to 1.
  accessLogSampleRate: 1
  # Statuses to log whatever the sample rate, such as 429, 5xx or 400-404; or none. Default: 5xx.
  accessLogKeepStatuses: []
  # Slower requests are logged whatever the sample rate, such as 500ms.
  accessLogKeepSlowerThan: ''
  # URL of an OpenTelemetry collector that gets the access log, such as http://collector.monitoring:4318.
  accessLogOtlp: ''
  # Tracing of all routes, also those of Ingresses. An HTTPServer can replace these settings (docs/operations/tracing.md).
  tracing:
    # URL of the collector, such as http://otel-collector.observability:4318. Empty: no tracing.
    endpoint: ''
    # http/protobuf, http/json or grpc for OTLP, or zipkin.
    protocol: http/protobuf
    # Secret whose key `headers` has the headers for the collector as name=value, comma-separated.
    headersSecret: ''
    # all, or selected: only routes whose object asks for it.
    routes: all
    # Fraction of new traces to export.
    sampleRate: 1
    # Also export requests that take this long, such as 500ms, if they were not sampled.
    keepSlowerThan: ''
    # Also export failed requests that were not sampled.
    keepFailed: false
    # Name of the gateway in traces.
    serviceName: easegress
    # Attributes of the service, such as deployment.environment.name.
    attributes: {}
    # Headers that pass a trace on to servers: trace-context, b3 or b3-multi.
    headerFormat: trace-context
    # Continue the traces of clients and follow their sampling decision.
    trustIncoming: true
  # CIDRs of peers whose forwarding headers are trusted.
  trustedPeers: []
  # CIDRs of peers that may state the client's address in X-Forwarded-For, and are not trusted otherwise.
  realIpFrom: []
  # The client's position in X-Forwarded-For, from the right. 0: the nearest address outside realIpFrom.
  trustedHops: 0
  # Also believe X-Forwarded-Proto from realIpFrom, for a load balancer that terminates TLS.
  trustForwardedProto: false
  # CIDRs of peers whose connections start with a PROXY header.
  proxyProtocolFrom: []
  # CIDRs of peers that may send a PROXY header or omit it. It does not apply to the ports of TCP routes.
  optionalProxyProtocolFrom: []
  # Refuse upstream addresses that are loopback, link-local, or the API server's (KUBERNETES_SERVICE_HOST).
  restrictUpstreams: true
  # CIDRs that are allowed despite restrictUpstreams, and for server URLs despite tenancy strict.
  allowUpstreams: []
  # CIDRs of Pods and Services, if the cluster gives them public addresses. With tenancy strict, server URLs do not lead
  # there, nor to private addresses.
  clusterNetworks: []
  # Seconds after SIGTERM in which connections are still accepted, because nodes take a while to learn that a Pod is stopping.
  # null: 65 behind a LoadBalancer with the policy Local, whose health check may need 60 s to notice that. Otherwise 10, also
  # if the old Pod must end before the new one starts, as with host ports and mqtt.persistence.
  graceSeconds: null
  # Seconds after that in which requests may finish. terminationGracePeriodSeconds of the Pod is the sum of both plus 5.
  deadlineSeconds: 30
  # Seconds that a new Pod must be ready before an old one is stopped.
  minReadySeconds: 5
  # Size of the volume for the last good configuration. A restarted container serves it if no operator responds.
  stateSizeLimit: 128Mi
  # Disk space of each proxy for buffered request bodies, in MiB: an emptyDir on the node. One client may use a quarter
  # of this space, and one namespace half. If the Pod has a limit for ephemeral storage, keep this size below that limit.
  bodyBufferSize: 8192
  # Additional flags for `easegress proxy`.
  extraArgs: []
  # Environment variables, as {name: …, value: …}.
  extraEnv: []
  # ConfigMaps and Secrets whose keys become environment variables.
  extraEnvFrom: []
  # Additional volumes of the Pod.
  extraVolumes: []
  # Where to mount them in the container.
  extraVolumeMounts: []
  # Additional containers of the Pod.
  extraContainers: []
  # Containers that run before ours starts.
  initContainers: []
  # postStart and preStop hooks of our container. The image has no shell. A proxy drains without a hook, and still does so
  # after preStop: the Pod gets the time of preStop.sleep in addition, or 30 seconds for another preStop hook. If that
  # hook takes longer, raise deadlineSeconds.
  lifecycle: {}
  # Additional labels of the Deployment or DaemonSet.
  labels: {}
  # Annotations of the Deployment or DaemonSet.
  annotations: {}
  # Annotations of Pods.
  podAnnotations: {}
  # Additional labels of Pods.
  podLabels: {}
  # Resource requests and limits of a Pod. The memory covers two data threads and 1,000 Services.
  resources:
    requests: { cpu: 200m, memory: 320Mi }
  # Labels that a node must have to run these Pods.
  nodeSelector: {}
  # Node taints that Pods tolerate.
  tolerations: []
  # Affinity rules for scheduling Pods. Empty: with topologySpreadConstraints, replicas prefer different nodes.
  affinity: {}
  # How Pods spread over nodes and zones. A constraint without labelSelector applies to these Pods.
  topologySpreadConstraints:
    - { maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway }
    - { maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: ScheduleAnyway }
  # PriorityClass of Pods. system-cluster-critical exists in every cluster.
  priorityClassName: ''
  # RuntimeClass of Pods, such as gvisor. Default: the runtime of the node.
  runtimeClassName: ''
  # Set to false to run each Pod in its own user namespace. The nodes must support that, and hostNetwork excludes it.
  hostUsers: true
  # Additional entries in /etc/hosts of Pods, as {ip: …, hostnames: […]}.
  hostAliases: []
  # Number of revisions kept for `kubectl rollout undo`.
  revisionHistoryLimit: 10
  podDisruptionBudget:
    # Create a PodDisruptionBudget, so that draining nodes evicts one Pod at a time.
    enabled: true
    # A number or a percentage. Set either this or maxUnavailable.
    minAvailable: ''
    # A number or a percentage. Must be empty if minAvailable is set.
    maxUnavailable: 1
  autoscaling:
    # Create a HorizontalPodAutoscaler. It starts from the current number of proxies and replaces replicaCount.
    enabled: false
    # Leave the number of proxies to another autoscaler, such as KEDA's. The chart then creates no autoscaler,
    # and ignores replicaCount.
    external: false
    # Minimum number of proxies.
    minReplicas: 2
    # Maximum number of proxies.
    maxReplicas: 10
    # Target CPU use in percent of resources.requests. auto: 70, or less if the data threads cannot use that much. 0: off.
    targetCPUUtilizationPercentage: auto
    # Target memory use in percent of resources.requests. 0: off.
    targetMemoryUtilizationPercentage: 0
    # Additional metrics, in the form of autoscaling/v2.
    metrics: []
    # Scaling speed, in the form of autoscaling/v2.
    behavior: {}
  serviceAccount:
    # Create the ServiceAccount. If false, set the name of an existing one.
    create: true
    # Default: <release>-proxy. It has no permissions in the cluster, and its only token is for the operator.
    name: ''
    # Annotations of the ServiceAccount.
    annotations: {}
  # Meets the Pod security standard `restricted`, together with securityContext.
  podSecurityContext:
    runAsNonRoot: true
    runAsUser: 65532
    runAsGroup: 65532
    fsGroup: 65532
    seccompProfile: { type: RuntimeDefault }
  # No capabilities, and a read-only root file system.
  securityContext:
    allowPrivilegeEscalation: false
    readOnlyRootFilesystem: true
    capabilities: { drop: [ALL] }
  # How long a container may take to answer /healthz for the first time: five minutes. null: no startup probe.
  startupProbe: { periodSeconds: 1, timeoutSeconds: 5, failureThreshold: 300 }
  # When a container is restarted, based on /healthz.
  livenessProbe: { periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6 }
  # When a Pod receives traffic, based on /readyz.
  readinessProbe: { periodSeconds: 2, timeoutSeconds: 2, failureThreshold: 3 }

# -- Network policy, monitoring, tests ----------------------------------------------------------------------------------

networkPolicy:
  # Create NetworkPolicies: proxies accept connections on proxy.ports, the operator those of proxies. Outgoing
  # connections are not restricted; docs/operations/company-network.md lists them for a namespace that denies them.
  enabled: false
  # Peers that may connect to proxy.ports. Empty: all.
  from: []
  # Peers that may connect to the ports for metrics and health checks, to the console and to mqttApi. Empty: all.
  adminFrom: []
metrics:
  # Create a headless Service `<release>-metrics` for all Pods.
  enabled: false
  # Annotations of that Service.
  annotations: {}
  # Show only the request metrics that the dashboards and alerts need: about a tenth of the series.
  compact: false
  # Upper bounds of the proxies' histograms of durations, in seconds: up to ten, and 2.5 is added. Default: 0.005 to 10.
  durationBuckets: []
  # Add the metrics of Easegress, such as `httpserver_total_requests`, to those of the proxies.
  easegressNames: false
  # Add the metrics of ingress-nginx, such as `nginx_ingress_controller_requests`, for its dashboards and for Flagger.
  nginxNames: false
  # Settings for the Prometheus operator.
  serviceMonitor:
    # Create a ServiceMonitor for that Service.
    enabled: false
    # Default: the namespace of the other objects.
    namespace: ''
    # Labels that Prometheus selects it by.
    labels: {}
    # Scrape interval.
    interval: 30s
    # Scrape timeout. At most the interval.
    scrapeTimeout: 10s
    # Relabeling of targets before the scrape.
    relabelings: []
    # Relabeling of metrics before they are stored.
    metricRelabelings: []
    # Also create a PodMonitor for the sidecars of the mesh, which keeps their calls and certificates. It has the same
    # namespace, labels, interval and timeout.
    sidecars: false
  prometheusRule:
    # Create the alerts of config/monitoring, limited to the namespace of the gateway.
    enabled: false
    # Default: the namespace of the other objects.
    namespace: ''
    # Labels that Prometheus selects it by.
    labels: {}
    # URL of the folder `docs`, for the runbook_url of each alert, such as https://git.example/easegress/blob/main/docs.
    manualUrl: ''
    # Names of alerts to leave out.
    disabled: []
    # Additional rules.
    rules: []
  dashboards:
    # Create a ConfigMap with the Grafana dashboards, labelled `grafana_dashboard: '1'` for Grafana's sidecar.
    enabled: false
    # Default: the namespace of the other objects.
    namespace: ''
    # Additional labels, if the sidecar looks for others.
    labels: {}
    # Annotations, such as the one that names a folder in Grafana.
    annotations: {}
test:
  # Resource requests and limits of the Pod for `helm test`.
  resources:
    requests: { cpu: 50m, memory: 96Mi }
# Additional manifests, as maps or as text. Helm evaluates the templates in both, so escape those that are meant for the
# gateway: {{ `{{ .req.RealIP }}` }}.
extraObjects: []
