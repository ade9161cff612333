// The part of the catalogue (diagnostics.ts) about functions and language models.

export const functionDiagnostics = {
  InvalidSource: {
    severity: 'error',
    isTransient: false,
    title: 'Invalid code',
    cause:
      'The code of an inline function has a syntax error, no default export, or an import that is not available, or its file cannot be read. The previous revision keeps serving.',
    remedy:
      'Correct the code at the line and column that the message names. They count from the start of the code. For `source.file` in a cluster, use `easegress bundle`.',
  },
  FunctionLoadFailed: {
    severity: 'error',
    isTransient: false,
    title: 'Function cannot be loaded',
    cause:
      'The top level of the code throws, takes over 5 s or exceeds its memory, or its default export is not a function. The previous revision keeps serving.',
    remedy: 'Correct the code at the line that the message names. The runner also tries again by itself.',
  },
  InvalidScale: {
    severity: 'error',
    isTransient: false,
    title: 'Invalid scaling',
    cause: 'The fields of `scale` contradict each other or the runtime. The function answers 503.',
    remedy: 'Change the field as the message says.',
  },
  FunctionFieldIgnored: {
    severity: 'warning',
    title: 'Field has no effect for this runtime',
    cause: 'The field belongs to another `runtime` than that of the function.',
    remedy: 'Remove the field, or create the function with the other runtime.',
  },
  UnsupportedRuntime: {
    severity: 'error',
    isTransient: false,
    title: 'Runtime is not enabled',
    cause: 'Functions are not enabled for this namespace or runtime. The function gets no route.',
    remedy: 'Ask the administrator to set the values of the chart that the message names.',
  },
  RuntimeNeedsCluster: {
    severity: 'warning',
    title: 'Function needs a cluster',
    cause: 'Only inline functions run from a folder of manifests. The function is checked, but gets no route.',
    remedy: 'Apply the object to a cluster, or use `runtime: inline`.',
  },
  RouteConflict: {
    severity: 'error',
    isTransient: false,
    title: 'Route is taken',
    cause:
      'An older function or Ingress has the same host and path, or an HTTPServer has the host, and gets the requests.',
    remedy: 'Use another host, path or method. The function takes over as soon as the route is free.',
  },
  FunctionNotPublic: {
    severity: 'info',
    title: 'Function has no public route',
    cause:
      'A function does not get the default route `/fn/NAMESPACE/NAME` if another route or a pipeline protects it, or if it only has cron triggers and no `route`.',
    remedy: 'None is needed. If the function should be public too, write its path in `route.path`.',
  },
  ControllerNotFound: {
    severity: 'error',
    isTransient: true,
    title: 'No usable controller',
    cause:
      'The controller of an AIGatewayProxy or WAF is missing, has errors, or lacks the provider or rule group. The pipeline answers 503.',
    remedy:
      'Create or correct the controller. In a cluster, also set `aiGateway.enabled` or `waf.enabled` in the chart.',
  },
  FunctionNotFound: {
    severity: 'error',
    isTransient: true,
    title: 'Function not found',
    cause:
      'A filter names a FunctionSpec that does not exist in its namespace, or that cannot run. The pipeline answers 503.',
    remedy: 'Create or correct the function, or correct the name.',
  },
  RevisionNotFound: {
    severity: 'error',
    isTransient: true,
    title: 'Revision not found',
    cause: '`traffic` names a revision that does not exist. Its share of the requests gets 503, and so does its tag.',
    remedy:
      'Restore the revision from a backup, or name one that the message lists. Otherwise put the code that you want into the spec, and write `latest: true` in place of the revision.',
  },
} as const;
