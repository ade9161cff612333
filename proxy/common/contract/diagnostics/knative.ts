export const knativeDiagnostics = {
  DomainConflict: {
    severity: 'error',
    isTransient: false,
    title: 'Host of a Knative Ingress is taken',
    cause:
      'An older Knative Ingress has the same host, or an object of another kind does. The other hosts are served, and this one is as soon as it is free.',
    remedy: 'Keep the host only in the object that is meant to serve it.',
  },
  RewriteHostNotServed: {
    severity: 'error',
    isTransient: true,
    title: 'Target of a DomainMapping is missing',
    cause:
      'A path of a Knative Ingress leads to the private gateway, but no Knative Ingress of the same namespace and class has the host in `rewriteHost`.',
    remedy: 'Create the Knative Service in that namespace, and give it the same ingress class.',
  },
} as const;
