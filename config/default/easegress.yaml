# Rendered from charts/easegress by `npm run test:chart -- -u`; not to be edited.
apiVersion: v1
kind: Namespace
metadata:
  name: easegress
  labels:
    pod-security.kubernetes.io/enforce: restricted
---
# Source: easegress/templates/pod-disruption-budgets.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "easegress-operator"
  namespace: easegress
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: easegress
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: easegress
    app.kubernetes.io/part-of: easegress
    app.kubernetes.io/version: 0.12.0
    helm.sh/chart: easegress-0.12.0
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: easegress
      app.kubernetes.io/instance: easegress
      app.kubernetes.io/component: operator
---
# Source: easegress/templates/pod-disruption-budgets.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "easegress-proxy"
  namespace: easegress
  labels:
    app.kubernetes.io/component: proxy
    app.kubernetes.io/instance: easegress
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: easegress
    app.kubernetes.io/part-of: easegress
    app.kubernetes.io/version: 0.12.0
    helm.sh/chart: easegress-0.12.0
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: easegress
      app.kubernetes.io/instance: easegress
      app.kubernetes.io/component: proxy
---
# Source: easegress/templates/service-accounts.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "easegress-operator"
  namespace: easegress
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: easegress
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: easegress
    app.kubernetes.io/part-of: easegress
    app.kubernetes.io/version: 0.12.0
    helm.sh/chart: easegress-0.12.0
automountServiceAccountToken: false
---
# Source: easegress/templates/service-accounts.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "easegress-proxy"
  namespace: easegress
  labels:
    app.kubernetes.io/component: proxy
    app.kubernetes.io/instance: easegress
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: easegress
    app.kubernetes.io/part-of: easegress
    app.kubernetes.io/version: 0.12.0
    helm.sh/chart: easegress-0.12.0
automountServiceAccountToken: false
---
# Source: easegress/templates/aggregated-roles.yaml
# Users with the role view, edit or admin have the same permissions for Easegress's kinds. Only the operator may write
# `/status`.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "easegress:easegress:view"
  labels:
    app.kubernetes.io/instance: easegress
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: easegress
    app.kubernetes.io/part-of: easegress
    app.kubernetes.io/version: 0.12.0
    helm.sh/chart: easegress-0.12.0
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - apiGroups: [easegress.megaease.com]
    resources: [httpservers, pipelines, filters, globalfilters, backendpolicies, functionspecs, servicemeshes, serviceregistries, mqttproxies, autocertmanagers, aigatewaycontrollers, consumers, plans, wafcontrollers]
    verbs: [get, list, watch]
---
# Source: easegress/templates/aggregated-roles.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "easegress:easegress:edit"
  labels:
    app.kubernetes.io/instance: easegress
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: easegress
    app.kubernetes.io/part-of: easegress
    app.kubernetes.io/version: 0.12.0
    helm.sh/chart: easegress-0.12.0
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
rules:
  - apiGroups: [easegress.megaease.com]
    resources: [httpservers, pipelines, filters, globalfilters, backendpolicies, functionspecs]
    verbs: [create, update, patch, delete, deletecollection]
---
# Source: easegress/templates/rbac.yaml
# Allows reading all Secrets, because a role cannot be limited to those that objects refer to.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "easegress:easegress:operator"
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: easegress
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: easegress
    app.kubernetes.io/part-of: easegress
    app.kubernetes.io/version: 0.12.0
    helm.sh/chart: easegress-0.12.0
rules:
# Without this rule, nothing is served, because httpservers cannot be read.
- apiGroups: [easegress.megaease.com]
  resources: [httpservers]
  verbs: [list, watch]
# Without this rule, nothing is served, because pipelines cannot be read.
- apiGroups: [easegress.megaease.com]
  resources: [pipelines]
  verbs: [list, watch]
# Without this rule, nothing is served, because filters cannot be read.
- apiGroups: [easegress.megaease.com]
  resources: [filters]
  verbs: [list, watch]
# Without this rule, nothing is served, because globalfilters cannot be read.
- apiGroups: [easegress.megaease.com]
  resources: [globalfilters]
  verbs: [list, watch]
# Without this rule, BackendPolicies have no effect.
- apiGroups: [easegress.megaease.com]
  resources: [backendpolicies]
  verbs: [list, watch]
# Without this rule, functions are not served.
- apiGroups: [easegress.megaease.com]
  resources: [functionspecs]
  verbs: [list, watch]
# Without this rule, nothing is served, because services cannot be read.
- apiGroups: ['']
  resources: [services]
  verbs: [list, watch]
# Without this rule, nothing is served, because endpointslices cannot be read.
- apiGroups: [discovery.k8s.io]
  resources: [endpointslices]
  verbs: [list, watch]
# Without this rule, nothing is served, because ingresses cannot be read.
- apiGroups: [networking.k8s.io]
  resources: [ingresses]
  verbs: [list, watch]
# Without this rule, nothing is served, because secrets cannot be read.
- apiGroups: ['']
  resources: [secrets]
  verbs: [get, list, watch]
# Without this rule, references to other namespaces are refused.
- apiGroups: [gateway.networking.k8s.io]
  resources: [referencegrants]
  verbs: [list, watch]
# Without this rule, Easegress's objects get no conditions.
- apiGroups: [easegress.megaease.com]
  resources: [httpservers/status, pipelines/status, filters/status, globalfilters/status, backendpolicies/status, functionspecs/status]
  verbs: [patch]
# Without this rule, Ingresses get no address.
- apiGroups: [networking.k8s.io]
  resources: [ingresses/status]
  verbs: [patch]
# Without this rule, problems with Ingresses are not reported as events.
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create]
# Without this rule, nothing is served, because ingressclasses cannot be read.
- apiGroups: [networking.k8s.io]
  resources: [ingressclasses]
  verbs: [list, watch]
# Without this rule, objects in a namespace that is being deleted are served until they are deleted themselves.
- apiGroups: ['']
  resources: [namespaces]
  verbs: [list, watch]
# Without this rule, only the signatures of proxy tokens are checked.
- apiGroups: [authentication.k8s.io]
  resources: [tokenreviews]
  verbs: [create]
# Without this rule, the API server does not trust the webhook and skips it.
- apiGroups: [admissionregistration.k8s.io]
  resources: [validatingwebhookconfigurations]
  resourceNames: ['easegress-webhook.easegress']
  verbs: [list, watch, patch]
---
# Source: easegress/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: "easegress:easegress:operator"
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: easegress
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: easegress
    app.kubernetes.io/part-of: easegress
    app.kubernetes.io/version: 0.12.0
    helm.sh/chart: easegress-0.12.0
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "easegress:easegress:operator" }
subjects: [{"kind":"ServiceAccount","name":"easegress-operator","namespace":"easegress"}]
---
# Source: easegress/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "easegress-operator"
  namespace: easegress
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: easegress
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: easegress
    app.kubernetes.io/part-of: easegress
    app.kubernetes.io/version: 0.12.0
    helm.sh/chart: easegress-0.12.0
rules:
# Without this rule, no replica can become the leader.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [create]
# Without this rule, no replica can stay the leader.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: ['easegress-leader']
  verbs: [get, update]
# Without this rule, the operator cannot create the CA that proxies trust.
- apiGroups: ['']
  resources: [secrets, configmaps]
  verbs: [create]
# Without this rule, a restarted operator creates a new CA, which its proxies do not trust, and a new default certificate.
- apiGroups: ['']
  resources: [secrets]
  resourceNames: ['easegress-ca', 'easegress-tickets', 'easegress-default-certificate']
  verbs: [list, watch, update]
# Without this rule, proxies do not learn of a new CA.
- apiGroups: ['']
  resources: [configmaps]
  resourceNames: ['easegress-ca']
  verbs: [list, watch, update]
# Without this rule, proxies cannot connect while token reviews fail.
- apiGroups: ['']
  resources: [pods]
  verbs: [get]
# Without this rule, a new leader does not know the other replicas.
- apiGroups: [discovery.k8s.io]
  resources: [endpointslices]
  verbs: [list, watch]
# Without this rule, Ingresses do not get the address of the Service.
- apiGroups: ['']
  resources: [services]
  resourceNames: ['easegress-proxy']
  verbs: [list, watch]
# Without this rule, Pods of unresponsive proxies get no events.
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create, patch]
---
# Source: easegress/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "easegress-operator"
  namespace: easegress
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: easegress
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: easegress
    app.kubernetes.io/part-of: easegress
    app.kubernetes.io/version: 0.12.0
    helm.sh/chart: easegress-0.12.0
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: easegress-operator }
subjects: [{"kind":"ServiceAccount","name":"easegress-operator","namespace":"easegress"}]
---
# Source: easegress/templates/operator/service.yaml
# Headless: the name resolves to the addresses of all ready replicas.
apiVersion: v1
kind: Service
metadata:
  name: "easegress-operator"
  namespace: easegress
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: easegress
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: easegress
    app.kubernetes.io/part-of: easegress
    app.kubernetes.io/version: 0.12.0
    helm.sh/chart: easegress-0.12.0
spec:
  clusterIP: None
  publishNotReadyAddresses: false
  selector:
    app.kubernetes.io/name: easegress
    app.kubernetes.io/instance: easegress
    app.kubernetes.io/component: operator
  ports:
    - { name: push, port: 9443, targetPort: push, protocol: TCP }
---
# Source: easegress/templates/operator/webhook.yaml
apiVersion: v1
kind: Service
metadata:
  name: "easegress-webhook"
  namespace: easegress
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: easegress
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: easegress
    app.kubernetes.io/part-of: easegress
    app.kubernetes.io/version: 0.12.0
    helm.sh/chart: easegress-0.12.0
spec:
  selector:
    app.kubernetes.io/name: easegress
    app.kubernetes.io/instance: easegress
    app.kubernetes.io/component: operator
  ports:
    - { name: webhook, port: 443, targetPort: webhook, protocol: TCP }
---
# Source: easegress/templates/proxy/service.yaml
# The ports are those of proxy.ports. The operator only adds UDP ports, for proxy.http3.
apiVersion: v1
kind: Service
metadata:
  name: "easegress-proxy"
  namespace: easegress
  labels:
    app.kubernetes.io/component: proxy
    app.kubernetes.io/instance: easegress
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: easegress
    app.kubernetes.io/part-of: easegress
    app.kubernetes.io/version: 0.12.0
    helm.sh/chart: easegress-0.12.0
spec:
  type: LoadBalancer
  selector:
    app.kubernetes.io/name: easegress
    app.kubernetes.io/instance: easegress
    app.kubernetes.io/component: proxy
  ports:
    - name: http
      port: 80
      targetPort: http
      protocol: TCP
    - name: https
      port: 443
      targetPort: https
      protocol: TCP
  internalTrafficPolicy: Cluster
  sessionAffinity: None
  externalTrafficPolicy: Local
---
# Source: easegress/templates/operator/deployment.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: "easegress-operator"
  namespace: easegress
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: easegress
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: easegress
    app.kubernetes.io/part-of: easegress
    app.kubernetes.io/version: 0.12.0
    helm.sh/chart: easegress-0.12.0
spec:
  replicas: 2
  revisionHistoryLimit: 10
  strategy:
    type: RollingUpdate
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  selector:
    matchLabels:
      app.kubernetes.io/name: easegress
      app.kubernetes.io/instance: easegress
      app.kubernetes.io/component: operator
  template:
    metadata:
      labels:
        app.kubernetes.io/component: operator
        app.kubernetes.io/instance: easegress
        app.kubernetes.io/name: easegress
    spec:
      serviceAccountName: easegress-operator
      automountServiceAccountToken: true
      terminationGracePeriodSeconds: 30
      securityContext:
        fsGroup: 65532
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      nodeSelector:
        kubernetes.io/os: linux
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: operator
                  app.kubernetes.io/instance: easegress
                  app.kubernetes.io/name: easegress
              matchLabelKeys:
              - pod-template-hash
              topologyKey: kubernetes.io/hostname
            weight: 100
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: operator
              app.kubernetes.io/instance: easegress
              app.kubernetes.io/name: easegress
          matchLabelKeys:
          - pod-template-hash
          maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: operator
              app.kubernetes.io/instance: easegress
              app.kubernetes.io/name: easegress
          matchLabelKeys:
          - pod-template-hash
          maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
      containers:
        - name: operator
          args:
            - operator
            - --kubernetes
            - --release=easegress
            - --pod-name=$(POD_NAME)
            - --pod-namespace=$(POD_NAMESPACE)
            - --pod-uid=$(POD_UID)
            - --pod-address=$(POD_ADDRESS)
            - --class-name=easegress
            - --ingress-class=easegress
            - --ingress-controller=megaease.com/ingress-controller
            - --ingress-ports=80,443
            - '--fleet-ports=[{"name":"http","port":80},{"https":true,"name":"https","port":443}]'
            - --udp-service=easegress-proxy
            - --cluster-domain=cluster.local
            - --listen=:9443
            - --peer-token-file=/run/easegress/peer/token
            - --names=easegress-operator.easegress.svc,easegress-operator.easegress.svc.cluster.local
            - --proxy-service-accounts=easegress/easegress-proxy
            - --publish-service=easegress/easegress-proxy
            - --webhook-listen=:9444
            - --admin=:9091
            - --log-level=info
            - --log-format=json
          image: easegress:0.12.0
          imagePullPolicy: IfNotPresent
          env:
            # Includes the API server's defaults, so that server-side apply finds no differences.
            - { name: POD_NAME, valueFrom: { fieldRef: { apiVersion: v1, fieldPath: metadata.name } } }
            - { name: POD_NAMESPACE, valueFrom: { fieldRef: { apiVersion: v1, fieldPath: metadata.namespace } } }
            - { name: POD_UID, valueFrom: { fieldRef: { apiVersion: v1, fieldPath: metadata.uid } } }
            - { name: POD_ADDRESS, valueFrom: { fieldRef: { apiVersion: v1, fieldPath: status.podIP } } }
            - { name: NODE_NAME, valueFrom: { fieldRef: { apiVersion: v1, fieldPath: spec.nodeName } } }
          resources:
            requests:
              cpu: 100m
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          startupProbe:
            httpGet: { path: /healthz, port: admin }
            failureThreshold: 300
            periodSeconds: 1
            timeoutSeconds: 5
          livenessProbe:
            httpGet: { path: /healthz, port: admin }
            failureThreshold: 6
            periodSeconds: 10
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /readyz, port: admin }
            failureThreshold: 3
            periodSeconds: 2
            timeoutSeconds: 2
          ports:
            - { name: push, containerPort: 9443 }
            - { name: admin, containerPort: 9091 }
            - { name: webhook, containerPort: 9444 }
          volumeMounts:
            - { name: peer-token, mountPath: /run/easegress/peer, readOnly: true }
      volumes:
        # Authenticates a replica to the leader.
        - name: peer-token
          projected:
            sources:
              - serviceAccountToken: { audience: easegress-peer, expirationSeconds: 3600, path: token }
---
# Source: easegress/templates/proxy/workload.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: "easegress-proxy"
  namespace: easegress
  labels:
    app.kubernetes.io/component: proxy
    app.kubernetes.io/instance: easegress
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: easegress
    app.kubernetes.io/part-of: easegress
    app.kubernetes.io/version: 0.12.0
    helm.sh/chart: easegress-0.12.0
spec:
  replicas: 2
  revisionHistoryLimit: 10
  minReadySeconds: 5
  strategy:
    type: RollingUpdate
    rollingUpdate: {"maxSurge":1,"maxUnavailable":0}
  selector:
    matchLabels:
      app.kubernetes.io/name: easegress
      app.kubernetes.io/instance: easegress
      app.kubernetes.io/component: proxy
  template:
    metadata:
      labels:
        app.kubernetes.io/component: proxy
        app.kubernetes.io/instance: easegress
        app.kubernetes.io/name: easegress
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes: request-bodies
    spec:
      serviceAccountName: easegress-proxy
      # Proxies do not use the API server. The token below is only valid for the operator.
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 100
      securityContext:
        fsGroup: 65532
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
        sysctls:
        - name: net.ipv4.ip_unprivileged_port_start
          value: "0"
      nodeSelector:
        kubernetes.io/os: linux
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/component: proxy
                  app.kubernetes.io/instance: easegress
                  app.kubernetes.io/name: easegress
              matchLabelKeys:
              - pod-template-hash
              topologyKey: kubernetes.io/hostname
            weight: 100
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: proxy
              app.kubernetes.io/instance: easegress
              app.kubernetes.io/name: easegress
          matchLabelKeys:
          - pod-template-hash
          maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: proxy
              app.kubernetes.io/instance: easegress
              app.kubernetes.io/name: easegress
          matchLabelKeys:
          - pod-template-hash
          maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
      containers:
        - name: proxy
          args:
            - proxy
            - --operator=easegress-operator.easegress.svc.cluster.local:9443
            - --token-file=/var/run/easegress/token
            - --ca-file=/etc/easegress/ca/ca.crt
            - --state-dir=/var/lib/easegress
            - --body-buffer-dir=/var/cache/easegress
            - --body-buffer-size=8192
            - --name=$(POD_NAME)
            - --node-name=$(NODE_NAME)
            - --zone=$(ZONE)
            - --admin=:9090
            - --grace=65s
            - --deadline=30s
            - --access-log=stdout
            - --restrict-upstreams=true
            - --log-level=info
            - --log-format=json
          image: easegress:0.12.0
          imagePullPolicy: IfNotPresent
          env:
            # Includes the API server's defaults, so that server-side apply finds no differences.
            - { name: POD_NAME, valueFrom: { fieldRef: { apiVersion: v1, fieldPath: metadata.name } } }
            - { name: POD_NAMESPACE, valueFrom: { fieldRef: { apiVersion: v1, fieldPath: metadata.namespace } } }
            - { name: POD_UID, valueFrom: { fieldRef: { apiVersion: v1, fieldPath: metadata.uid } } }
            - { name: POD_ADDRESS, valueFrom: { fieldRef: { apiVersion: v1, fieldPath: status.podIP } } }
            - { name: NODE_NAME, valueFrom: { fieldRef: { apiVersion: v1, fieldPath: spec.nodeName } } }
            - { name: ZONE, valueFrom: { fieldRef: { apiVersion: v1, fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } } }
            - { name: CPU_REQUEST, valueFrom: { resourceFieldRef: { resource: requests.cpu, divisor: '0' } } }
            - { name: MEMORY_REQUEST, valueFrom: { resourceFieldRef: { resource: requests.memory, divisor: '0' } } }
          resources:
            requests:
              cpu: 200m
              memory: 320Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          startupProbe:
            httpGet: { path: /healthz, port: admin }
            failureThreshold: 300
            periodSeconds: 1
            timeoutSeconds: 5
          livenessProbe:
            httpGet: { path: /healthz, port: admin }
            failureThreshold: 6
            periodSeconds: 10
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /readyz, port: admin }
            failureThreshold: 3
            periodSeconds: 2
            timeoutSeconds: 2
          ports:
            - name: http
              containerPort: 80
              protocol: TCP
            - name: https
              containerPort: 443
              protocol: TCP
            - name: admin
              containerPort: 9090
              protocol: TCP
          volumeMounts:
            - { name: token, mountPath: /var/run/easegress, readOnly: true }
            - { name: ca, mountPath: /etc/easegress/ca, readOnly: true }
            - { name: state, mountPath: /var/lib/easegress }
            - { name: request-bodies, mountPath: /var/cache/easegress }
      volumes:
        - name: token
          projected:
            sources:
              - serviceAccountToken: { audience: easegress-push, expirationSeconds: 3600, path: token }
        # The operator creates this ConfigMap, and Pods wait for it.
        - name: ca
          configMap: { name: easegress-ca }
        # Survives a restart of the container, but not of the Pod. Kept in memory, not on disk.
        - name: state
          emptyDir: { medium: Memory, sizeLimit: 128Mi }
        # Large request bodies, while they are buffered. On disk, so that they do not count as memory.
        - name: request-bodies
          emptyDir: { sizeLimit: 8Gi }
---
# Source: easegress/templates/ingress-class.yaml
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata:
  name: "easegress"
  labels:
    app.kubernetes.io/instance: easegress
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: easegress
    app.kubernetes.io/part-of: easegress
    app.kubernetes.io/version: 0.12.0
    helm.sh/chart: easegress-0.12.0
spec:
  controller: megaease.com/ingress-controller
---
# Source: easegress/templates/operator/webhook.yaml
# The operator sets caBundle and path, because they depend on a CA that the chart does not know.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: "easegress-webhook.easegress"
  labels:
    app.kubernetes.io/component: operator
    app.kubernetes.io/instance: easegress
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: easegress
    app.kubernetes.io/part-of: easegress
    app.kubernetes.io/version: 0.12.0
    helm.sh/chart: easegress-0.12.0
  annotations:
    admissions.enforcer/disabled: "true"
webhooks:
  - name: objects.easegress.megaease.com
    admissionReviewVersions: [v1]
    clientConfig:
      service: { name: easegress-webhook, namespace: easegress, port: 443 }
    failurePolicy: Ignore
    timeoutSeconds: 2
    sideEffects: None
    matchPolicy: Equivalent
    namespaceSelector:
      matchExpressions:
      - key: kubernetes.io/metadata.name
        operator: NotIn
        values:
        - kube-system
        - easegress
    rules:
      - apiGroups: [easegress.megaease.com]
        apiVersions: [v1alpha1]
        resources: [httpservers, pipelines, filters, globalfilters, backendpolicies, functionspecs, servicemeshes, serviceregistries, autocertmanagers, aigatewaycontrollers, consumers, plans, wafcontrollers, mqttproxies]
        operations: [CREATE, UPDATE]
        scope: Namespaced
      - apiGroups: [networking.k8s.io]
        apiVersions: [v1]
        resources: [ingresses]
        operations: [CREATE, UPDATE]
        scope: Namespaced
