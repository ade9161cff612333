export const poolDiagnostics = {
  PoolSettingIgnored: {
    severity: 'warning',
    title: 'Setting of a pool has no effect',
    cause:
      'A setting for load balancing, sticky sessions, health checks or caching is incomplete, or does not fit the rest of the pool. The pool serves requests without it.',
    remedy: 'Correct the field that the message names.',
  },
  RegistryNotFound: {
    severity: 'warning',
    title: 'Registry of a pool cannot be used',
    cause:
      'A pool names a ServiceRegistry that does not exist, has another class, or is in a namespace that does not allow this. The pool uses its other servers, and answers 503 if it has none.',
    remedy:
      'Create the ServiceRegistry or the ReferenceGrant, or correct the name. In a cluster, set `registries.enabled: true` in the values of the chart.',
  },
  TooManyRegistries: {
    severity: 'error',
    isTransient: false,
    title: 'Namespace has too many ServiceRegistries',
    cause: 'A namespace may have 64 ServiceRegistries. The newer ones are not read.',
    remedy:
      'Delete a ServiceRegistry, or move it to another namespace. One ServiceRegistry serves any number of pools.',
  },
} as const;
