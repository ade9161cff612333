// The part of the catalogue (diagnostics.ts) about load balancing and health checks.

export const poolDiagnostics = {
  PoolSettingIgnored: {
    severity: 'warning',
    title: 'Setting of a pool has no effect',
    cause:
      'A setting for load balancing, sticky sessions, health checks or caching is incomplete, or does not fit the rest of the pool. The pool serves requests without it.',
    remedy: 'Correct the field that the message names.',
  },
} as const;
