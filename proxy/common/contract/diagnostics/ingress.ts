// The part of the catalogue (diagnostics.ts) about Ingresses, their classes and their Secrets.

export const ingressDiagnostics = {
  IngressClassNotFound: {
    severity: 'warning',
    title: 'IngressClass does not exist',
    cause:
      'The Ingress names an IngressClass that does not exist. Only gateways that do not read IngressClasses can serve it, such as a release with `watchNamespaces`.',
    remedy:
      'If the class of this gateway was deleted, restore it with `helm upgrade`. Otherwise use the class that the message names. For another controller, create its IngressClass.',
  },
  IngressClassConflict: {
    severity: 'warning',
    title: 'Two different classes',
    cause:
      '`ingressClassName` and the deprecated annotation `kubernetes.io/ingress.class` name different classes. The field is used.',
    remedy: 'Delete the annotation.',
  },
  ParametersNotSupported: {
    severity: 'error',
    isTransient: false,
    title: 'IngressClass has parameters',
    cause:
      'The IngressClass has `parameters`, which this controller does not read. They may restrict access, so no Ingress of the class is served.',
    remedy:
      'Use an IngressClass without `parameters`, and configure what they were for in the Ingresses or in the values of the chart.',
  },
  PathConflict: {
    severity: 'warning',
    title: 'Path is used twice',
    cause:
      'An older Ingress or route, or an earlier path of the same one, has the same host and match. That one is served.',
    remedy: 'Keep the path only where it is meant to be served.',
  },
  AllPathsTaken: {
    severity: 'warning',
    title: 'All paths are taken by other Ingresses',
    cause:
      'Older Ingresses have all hosts and paths of this one, so no request reaches its backends. It takes over as soon as they are deleted. Until then its address is published 20 seconds later than that of other Ingresses.',
    remedy: 'Delete the older Ingress that the message names, or use other hosts or paths.',
  },
  NotRedirected: {
    severity: 'warning',
    title: 'Paths are not redirected to HTTPS',
    cause:
      'Only a guest of the shared host has `tls` for it, and a guest redirects only its own paths. These paths are also served over plain HTTP.',
    remedy: 'Set `tls` for the host in this object, or in an Ingress of the namespace that holds the host.',
  },
  ChallengeNotAllowed: {
    severity: 'warning',
    title: 'Host of the challenge belongs to another namespace',
    cause:
      'The server that answers an ACME challenge gets a certificate for the host. This host belongs to objects of another namespace, so the challenge is not answered from here.',
    remedy: 'Request the certificate in the namespace that has the host.',
  },
  ResourceBackendNotSupported: {
    severity: 'error',
    isTransient: false,
    title: 'Kind of backend is not supported',
    cause:
      'The backend of a path is a `resource` whose kind is neither Pipeline nor FunctionSpec. Canaries and ACME challenges support no `resource` at all.',
    remedy: 'Use a Service. Until then the path answers 503.',
  },
  ExternalNameRefused: {
    severity: 'error',
    isTransient: false,
    title: 'Service points outside the cluster',
    cause:
      'The Service has type ExternalName. Anyone who may create Services could use it to reach servers that only the gateway can reach.',
    remedy:
      'Use a Service with endpoints. Until then the path answers 503. If everyone who may create Services is trusted, allow them with `externalNames` in the values of the chart.',
  },
  SecretNotFound: {
    severity: 'error',
    isTransient: true,
    title: 'Secret not found',
    cause: 'The object refers to a Secret that does not exist.',
    remedy:
      'Create the Secret, or correct the name. Until then proxies serve the previous certificate, or the default one if there was none.',
  },
  SecretPending: {
    severity: 'warning',
    title: 'Secret does not exist yet',
    cause: 'According to the annotations of the Ingress, cert-manager creates this Secret, but it has not done so yet.',
    remedy:
      'Wait for cert-manager. If the Secret does not appear, `kubectl describe certificate` shows why. Until then clients get the default certificate.',
  },
  SecretInvalid: {
    severity: 'error',
    isTransient: true,
    title: 'Secret cannot be used for TLS',
    cause:
      'The Secret has no `tls.crt` or `tls.key`, has another type, or its certificate and key do not belong together.',
    remedy:
      'Correct the Secret. Until then proxies serve the previous certificate, or the default one if there was none.',
  },
  CertificateNameMismatch: {
    severity: 'warning',
    title: 'Certificate is for other hosts',
    cause:
      'The certificate for a host is not valid for that host. This is the default certificate if the host has none of its own. It is served, but clients reject it.',
    remedy: 'Use a certificate that is valid for the host.',
  },
  ForeignAnnotation: {
    severity: 'warning',
    title: 'Annotation of another controller',
    cause: 'The annotation or policy is for another controller and has no effect here.',
    remedy: 'Delete it if no other controller needs it, or list it in `easegress.ingress.kubernetes.io/ignore`.',
  },
  ForeignProtection: {
    severity: 'error',
    isTransient: false,
    title: 'Access restriction of another controller',
    cause:
      'The annotation or policy restricts access under another controller and has no effect here. The paths answer 503 rather than be open to everyone.',
    remedy:
      'Restrict access as the message says. Once the paths are protected, list it in `easegress.ingress.kubernetes.io/ignore`.',
  },
} as const;
