Pipeline/default/api:
  conditions: Accepted, ResolvedRefs, Programmed
  findings:
    - >-
      warning RegistryNotFound spec.filters[0].pools[0].registries[1].serviceRegistry: ServiceRegistry default/consul
      does not exist; create it or correct the name, and in a cluster set `registries.enabled`
    - >-
      warning RegistryNotFound spec.filters[0].pools[0].registries[2].serviceRegistry: ServiceRegistry other/eureka is
      in another namespace, which does not allow this; create a ReferenceGrant there from Pipeline in default to
      ServiceRegistry, or use one in default
ServiceRegistry/default/etcd: Accepted, ResolvedRefs, Programmed False Unused
