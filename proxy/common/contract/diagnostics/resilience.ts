export const resilienceDiagnostics = {
  UnknownPolicy: {
    severity: 'error',
    isTransient: false,
    title: 'Resilience policy not found',
    cause: 'A pool names a policy that is not in `resilience` of the pipeline, or is of another kind.',
    remedy: 'Add the policy, or correct the name.',
  },
  PolicyWithoutEffect: {
    severity: 'warning',
    title: 'Policy can never trigger',
    cause: 'No pool uses the policy, or one of its values disables it.',
    remedy: 'Name the policy in a pool, or change the value that the message shows.',
  },
  PolicyConflict: {
    severity: 'warning',
    title: 'Policies contradict each other',
    cause: 'One setting prevents what another asks for, such as a time limit that ends before the first retry.',
    remedy: 'Change one of the two values that the message shows.',
  },
  PoolNeverSelected: {
    severity: 'warning',
    title: 'Candidate pool gets no requests',
    cause: 'The first matching candidate pool handles a request, and an earlier pool matches all requests of this one.',
    remedy: 'Change the order of the pools, or their `filter`.',
  },
} as const;
