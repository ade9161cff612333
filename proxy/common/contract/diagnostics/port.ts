export const portDiagnostics = {
  PortSettingConflict: {
    severity: 'error',
    isTransient: false,
    title: 'Port settings conflict',
    cause:
      'All servers on a port share its settings. Another HTTPServer, or in a cluster the chart, has set them differently. Until they agree, the server answers 503.',
    remedy: 'Use the same values, or another port.',
  },
  AutoCertUnavailable: {
    severity: 'error',
    isTransient: true,
    title: 'Certificate cannot be ordered',
    cause:
      'No AutoCertManager serves the namespace, or it cannot or may not prove control of the host. Clients get the default certificate.',
    remedy: 'Create or correct the AutoCertManager. In a cluster, set `acme.enabled: true` in the values of the chart.',
  },
  CertificateNotIssued: {
    severity: 'warning',
    title: 'Order of a certificate has failed',
    cause: 'The message has the reason and the time of the next attempt. An earlier certificate is still served.',
    remedy: 'Let DNS and ports 80 or 443 lead to the gateway. Any edit of the AutoCertManager starts the next attempt.',
  },
  PortNotExposed: {
    severity: 'error',
    isTransient: false,
    title: 'Port is not open',
    cause: 'In a cluster the chart configures the ports of the proxies, and this one is not among them.',
    remedy: 'Add the line that the message names to `proxy.ports` in the values of the chart, or use another port.',
  },
} as const;
