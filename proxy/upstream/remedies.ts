// Rewrites the detail of a failed request for the kind of object that the user has written. The layers below know only the
// fields of HTTPServers and Pipelines, and the codes of OpenSSL.

import { scopeOfUnit } from '#proxy/common/contract/units/names.ts';
import { type Detail, detailText, type RemedyField } from '#proxy/protocols/exchange/error.ts';

/** `own` is for HTTPServers and Pipelines, and `route` for the Gateway API. Without an entry, there is no such setting. */
type Remedies = Readonly<Partial<Record<'own' | 'Ingress' | 'route' | 'FunctionSpec', string>>>;

const nginx = (name: string): string => `the annotation \`nginx.ingress.kubernetes.io/${name}\``;
const otherPort = 'use a port of the Service whose `appProtocol` is `kubernetes.io/ws` or `kubernetes.io/wss`';

/** Key: the field of an HTTPServer or Pipeline that the original remedy mentions. */
const fieldRemedies: Partial<Record<RemedyField, Remedies>> = {
  clientMaxBodySize: { Ingress: `raise ${nginx('proxy-body-size')}` },
  serverMaxBodySize: { Ingress: 'raise the annotation `easegress.ingress.kubernetes.io/proxy-server-max-size`' },
  serverMaxHeaderFields: {},
  url: {
    own: 'if the port expects TLS, use `https://` in the URL of the server',
    Ingress: `if the port expects TLS, set ${nginx('backend-protocol')} to HTTPS or GRPCS`,
    route: 'if the port expects TLS, add a BackendTLSPolicy',
  },
  protocol: {
    Ingress: `${otherPort}, and no gRPC in \`backend-protocol\``,
    route: otherPort,
    FunctionSpec: 'set `protocol` of the function to `http1`',
  },
};

const skipVerification = {
  own: 'to accept any certificate, set `tlsVerify: false` in the pool, or `mtls.insecureSkipVerify`',
  Ingress: `to accept any certificate, set ${nginx('proxy-ssl-verify')} to off`,
  route: 'to accept any certificate, call it from a Pipeline with `tlsVerify: false`',
};
const trust: Remedies = {
  own: `put its CA into \`mtls.rootCertBase64\` or the chart's \`extraCaCerts\`; ${skipVerification.own}`,
  Ingress: `put its CA into the chart's \`extraCaCerts\`, or for a backend into \`proxy-ssl-secret\` with \`proxy-ssl-verify: on\`; ${skipVerification.Ingress}`,
  route: `name its CA in \`caCertificateRefs\` of the BackendTLSPolicy; ${skipVerification.route}`,
};
const serverName: Remedies = {
  own: `set \`mtls.serverName\`; ${skipVerification.own}`,
  Ingress: `correct the name, or set \`proxy-ssl-name\` for a backend; ${skipVerification.Ingress}`,
  route: 'correct `hostname` or `subjectAltNames` of the BackendTLSPolicy',
};
const clientCertificate: Remedies = {
  own: 'check `mtls.certBase64`',
  Ingress: `check ${nginx('proxy-ssl-secret')}`,
  route: 'check `tls.backend.clientCertificateRef` of the Gateway',
};
const scheme: Remedies = {
  own: 'check the scheme and the port of the server',
  Ingress: 'check the port, its `appProtocol`, and `backend-protocol`',
  route: 'check the port, its `appProtocol`, and the BackendTLSPolicy',
};

/** The first match counts. */
const tlsFailures: readonly (readonly [code: RegExp, meaning: string, remedies?: Remedies])[] = [
  [/SELF_SIGNED/, "the server's certificate is not trusted", trust],
  [
    /UNABLE_TO_(?:GET_ISSUER|VERIFY_LEAF)/,
    "the server's CA is not trusted, or it omits an intermediate certificate",
    trust,
  ],
  [/ALTNAME_INVALID/, "the server's certificate is for another name", serverName],
  [
    /^CERT_(?:HAS_EXPIRED|NOT_YET_VALID)/,
    "a certificate of the server's chain is not valid now; renew it, or check the clock",
    skipVerification,
  ],
  [/LEGACY_RENEGOTIATION/, 'the server lacks secure renegotiation (RFC 5746); update its TLS library'],
  [
    /NO_RENEGOTIATION/,
    'the server probably wants to renegotiate, which the gateway refuses; make it ask for client certificates in the first handshake',
  ],
  [/ALERT_(?:\w*CERTIFICATE|UNKNOWN_CA)/, 'the server wants a client certificate that it trusts', clientCertificate],
  [/HANDSHAKE_FAILURE/, 'the server has no cipher in common, or wants a client certificate', clientCertificate],
  [/UNRECOGNIZED_NAME/, 'the server does not know the name that it was sent', serverName],
  [/WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG/, 'the server does not use TLS on this port', scheme],
  [/PROTOCOL_VERSION|UNSUPPORTED_PROTOCOL/, 'the server has neither TLS 1.2 nor 1.3; enable one there'],
];

/** `unit` names the rule, pipeline or upstream whose settings have led to the failure. */
export function withRemedy(detail: Detail, unit: string): string {
  if (typeof detail === 'string') return detail;
  const { problem, remedy, tls } = detail;
  const kind = kindOf(unit);
  const joined = (fact: string, remedies: Remedies = {}): string => {
    const advice = kind === null ? undefined : remedies[kind];
    return advice === undefined ? fact : `${fact}; ${advice}`;
  };
  if (tls !== undefined) {
    // After the first handshake, only a renegotiation can fail in this way.
    const code =
      tls.isAfterHandshake === true && tls.code.endsWith('HANDSHAKE_FAILURE') ? 'NO_RENEGOTIATION' : tls.code;
    const [, meaning, remedies] = tlsFailures.find(([pattern]) => pattern.test(code)) ?? [];
    return meaning === undefined ? problem : joined(`${problem}: ${meaning}`, remedies);
  }
  const remedies = remedy && fieldRemedies[remedy.field];
  return remedies === undefined || (kind === 'own' && remedies.own === undefined)
    ? detailText(detail)
    : joined(problem, remedies);
}

function kindOf(unit: string): keyof Remedies | null {
  const kind = scopeOfUnit(unit);
  if (kind === 'Ingress' || kind === 'FunctionSpec') return kind;
  if (kind.endsWith('Route')) return 'route';
  return kind === 'HTTPServer' || kind === kind.toLowerCase() ? 'own' : null;
}
