export const portDiagnostics = {
  PortSettingConflict: {
    severity: 'error',
    title: 'Port settings conflict',
    cause:
      'All servers on a port share its settings. Another HTTPServer, or in a cluster the chart, has set them differently. Until they agree, the server answers 503.',
    remedy: 'Use the same values, or another port.',
  },
  PortNotExposed: {
    severity: 'error',
    title: 'Port is not open',
    cause: 'In a cluster the chart configures the ports of the proxies, and this one is not among them.',
    remedy: 'Add the line that the message names to `proxy.ports` in the values of the chart, or use another port.',
  },
} as const;
