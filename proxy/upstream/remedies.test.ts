import { expect, it } from 'vitest';
import { answerOver, requestOver } from '#proxy/protocols/exchange/body-size.ts';
import { answerLimits, tooManyFieldsMessage } from '#proxy/protocols/http/limits.ts';
import { prefixedDetail } from '#proxy/protocols/exchange/error.ts';
import { withRemedy } from './remedies.ts';

const tls = (code: string, isAfterHandshake = false) => ({ problem: code, tls: { code, isAfterHandshake } });

it.each([
  ['Ingress', 'UpstreamTooLarge', prefixedDetail('step a: ', answerOver(1)), /^step a: .*proxy-server-max-size`$/],
  ['Ingress', 'FilterRejected', 'the script says; set `protocol`', /^the script says; set `protocol`$/],
  ['HTTPServer', 'PayloadTooLarge', requestOver(1), /; raise `clientMaxBodySize`/],
  ['Ingress', 'PayloadTooLarge', requestOver(1), /bytes; raise the annotation \S+proxy-body-size`$/],
  ['Ingress', 'UpstreamTooLarge', answerOver(1), /proxy-server-max-size`$/],
  ['HTTPRoute', 'UpstreamProtocol', tooManyFieldsMessage(answerLimits), /^more than 1000 header fields$/],
  ['HTTPRoute', 'UpgradeRefused', { problem: 'only HTTP/2', remedy: { field: 'protocol', text: 'x' } }, /appProtocol/],
  ['default', 'TlsFailed', tls('UNABLE_TO_VERIFY_LEAF_SIGNATURE'), /^UNABLE.*intermediate.*rootCertBase64/],
  ['Ingress', 'TlsFailed', tls('DEPTH_ZERO_SELF_SIGNED_CERT'), /extraCaCerts.*proxy-ssl-verify` to off$/],
  ['GRPCRoute', 'TlsFailed', tls('ERR_TLS_CERT_ALTNAME_INVALID'), /another name.*BackendTLSPolicy/],
  ['Ingress', 'TlsFailed', tls('ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED', true), /proxy-ssl-secret/],
  ['default', 'TlsFailed', tls('ERR_SSL_SSL/TLS_ALERT_HANDSHAKE_FAILURE', true), /renegotiate/],
  ['default', 'TlsFailed', tls('ECONNRESET'), /^ECONNRESET$/],
] as const)('a unit of %s explains %s (%j) in its own terms', (kind, _error, detail, expected) => {
  expect(withRemedy(detail, `upstream/${kind}/a`)).toMatch(expected);
});
