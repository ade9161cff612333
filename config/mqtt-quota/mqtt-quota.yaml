# Bounds the memory that the brokers of a tenant can take in the shared proxies. Apply this file once, and label the
# namespace of each tenant:
#   kubectl label namespace TENANT easegress.megaease.com/mqtt-quota=true
# Objects that exist already are checked at their next change.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: easegress-mqtt-quota
spec:
  matchConstraints:
    resourceRules:
      - apiGroups: [easegress.megaease.com]
        apiVersions: ['*']
        operations: [CREATE, UPDATE]
        resources: [mqttproxies]
  # Each limit must be stated, because its default is higher.
  validations:
    - expression: object.metadata.name == 'broker'
      message: a tenant has one MQTTProxy; name it `broker`
    - expression: object.?spec.?sessions.?maxBytes.orValue(134217728) <= 33554432
      message: set `sessions.maxBytes` to at most 33554432
    - expression: object.?spec.?retained.?maxBytes.orValue(134217728) <= 16777216
      message: set `retained.maxBytes` to at most 16777216
    # This also bounds the clients, because each has a session. Clean sessions can add as many again to the stored ones.
    - expression: object.?spec.?sessions.?maxCount.orValue(100000) <= 5000
      message: set `sessions.maxCount` to at most 5000
    - expression: object.?spec.?maxPacketSize.orValue(4194304) <= 262144
      message: set `maxPacketSize` to at most 262144
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: easegress-mqtt-quota
spec:
  policyName: easegress-mqtt-quota
  validationActions: [Deny]
  matchResources:
    namespaceSelector:
      matchExpressions:
        - { key: easegress.megaease.com/mqtt-quota, operator: Exists }
