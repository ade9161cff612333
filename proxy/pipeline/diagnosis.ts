// Causes of trouble that neither the status nor the error code of a request shows. A diagnosis only appears among the
// tags of the access log and in the console's failures. It changes no response, metric or verdict.

export const diagnoses = {
  CorsRefused: { kind: 'refusal', layer: 'pipeline' },
  RedirectLoop: { kind: 'error', layer: 'upstream' },
  ForwardingLoop: { kind: 'error', layer: 'upstream' },
  TlsExpected: { kind: 'error', layer: 'upstream' },
  Unanswered: { kind: 'error', layer: 'upstream' },
} as const;

export interface Diagnosis {
  readonly code: keyof typeof diagnoses;
  /** The console shows this text without masking, so it must not quote a query or a credential. */
  readonly detail: string;
}

export const tlsExpected: Diagnosis = {
  code: 'TlsExpected',
  detail:
    'the server got plain HTTP on its TLS port; use `https://` in its URL, `backend-protocol` on an Ingress, or a BackendTLSPolicy',
};
