import { expect, it } from 'vitest';
import { answerOver, requestOver } from '#proxy/protocols/exchange/body-size.ts';
import { answerLimits, tooManyFieldsMessage } from '#proxy/protocols/http/limits.ts';
import { withRemedy } from './remedies.ts';

it.each([
  ['HTTPServer', 'PayloadTooLarge', requestOver(1), /; raise `clientMaxBodySize`/],
  ['Ingress', 'PayloadTooLarge', requestOver(1), /bytes; raise the annotation \S+proxy-body-size`$/],
  ['Ingress', 'UpstreamTooLarge', answerOver(1), /proxy-server-max-size`$/],
  ['HTTPRoute', 'UpstreamProtocol', tooManyFieldsMessage(answerLimits), /^more than 1000 header fields$/],
  ['HTTPRoute', 'UpgradeRefused', 'only HTTP/2; set its `protocol`', /appProtocol/],
  ['default', 'TlsFailed', 'UNABLE_TO_VERIFY_LEAF_SIGNATURE', /^UNABLE.*intermediate.*rootCertBase64/],
  ['GRPCRoute', 'TlsFailed', 'ERR_TLS_CERT_ALTNAME_INVALID', /another name.*BackendTLSPolicy/],
  ['Ingress', 'TlsFailed', 'ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED after the handshake', /proxy-ssl-secret/],
  ['default', 'TlsFailed', 'ERR_SSL_SSL/TLS_ALERT_HANDSHAKE_FAILURE after the handshake', /renegotiate/],
  ['default', 'TlsFailed', 'ECONNRESET', /^ECONNRESET$/],
] as const)('a unit of %s explains %s (%s) in its own terms', (kind, error, detail, expected) => {
  const note = { upstream: `upstream/${kind}/a`, title: '', endpoint: '', status: 0, durationMs: 0, error };
  expect(withRemedy(detail, { error, rule: `rule/${kind}/a`, upstreams: [note] })).toMatch(expected);
});
