export const backendDiagnostics = {
  BackendInvalid: {
    severity: 'error',
    isTransient: true,
    title: 'Backend of a route cannot be used',
    cause: 'A `backendRef` names an unsupported kind, or an object or port that does not exist.',
    remedy: "Create the backend or correct the reference. Until then the backend's share of the requests fails.",
  },
  BackendTlsUnusable: {
    severity: 'error',
    isTransient: false,
    title: 'TLS to a backend cannot be set up',
    cause:
      "The Service needs TLS, but its BackendTLSPolicy is missing or invalid, or the Gateway's client certificate is invalid. Requests are never sent unencrypted or unverified instead.",
    remedy: "Correct the object that the message names. Until then the backend's share of the requests fails.",
  },
  BackendTlsPolicyInvalid: {
    severity: 'error',
    isTransient: false,
    title: 'BackendTLSPolicy has errors',
    cause: 'Its target or a CA certificate is missing or invalid, or an older policy has the same target.',
    remedy: 'Correct the field that the message names.',
  },
  ClientCertificateInvalid: {
    severity: 'error',
    isTransient: false,
    title: 'Client certificate of a Gateway cannot be used',
    cause: '`tls.backend.clientCertificateRef` does not lead to a Secret with a certificate and its key.',
    remedy: 'Correct the Secret or the reference. Until then backends with a BackendTLSPolicy get no requests.',
  },
} as const;
