export const tracingDiagnostics = {
  ExporterUnusable: {
    severity: 'warning',
    title: 'Spans cannot be exported',
    cause:
      'An exporter in `tracing` has an invalid address or header, or refers to something that is missing or not permitted. Requests are still served.',
    remedy: 'Correct the field that the message names.',
  },
} as const;
