// The part of the catalogue (diagnostics.ts) that `tenancy: strict` adds.

export const tenancyDiagnostics = {
  HostNotGranted: {
    severity: 'error',
    title: 'Host belongs to another namespace',
    cause:
      'The gateway serves several tenants (`tenancy: strict`). An older object of another namespace has the host, or a wildcard that overlaps with it. Other hosts of the object are served.',
    remedy:
      'Use a host of your own. To share the host, create the ReferenceGrant that the message describes in the namespace that has it.',
  },
} as const;
