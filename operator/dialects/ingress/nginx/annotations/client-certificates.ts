// The `auth-tls-*` annotations. As in nginx, the handshake succeeds with any certificate or none, and the verification
// result is checked on each request.

import type { ClientPolicy } from '#proxy/common/contract/units/host-tls.ts';
import type { Condition } from '#proxy/filters/schemas.ts';
import { shortDigest } from '#proxy/common/primitives/crypto/digest.ts';
import { readCaBundle, readRevocationLists } from '#proxy/common/primitives/crypto/key-pair.ts';
import { pemBlocks } from '#proxy/common/primitives/pem-blocks.ts';
import { compile, RegexpError } from '#proxy/common/primitives/text/regexp.ts';
import { failingDifference, type Keys, placeholderIn } from './keys.ts';
import { type Action, type Step, withOrigin } from './origins.ts';
import { requestHeader, type Route } from './route.ts';
import { quoted } from './values.ts';
import { textWithVariables } from './variables.ts';

const secretKey = 'auth-tls-secret';
const modeKey = 'auth-tls-verify-client';
const depthKey = 'auth-tls-verify-depth';
const pageKey = 'auth-tls-error-page';
const passKey = 'auth-tls-pass-certificate-to-upstream';
const nameKey = 'auth-tls-match-cn';
const dependentKeys = [modeKey, depthKey, pageKey, passKey, nameKey];

const modes = ['on', 'off', 'optional', 'optional_no_ca'] as const;
type Mode = (typeof modes)[number];

const verify = '$ssl_client_verify';
const hasCertificate: Condition = { value: '$ssl_client_fingerprint' };
/** The failures that `optional_no_ca` tolerates. */
const unknownAuthority =
  '^FAILED:(self-signed|unable to get local issuer|unable to verify the first|certificate not trusted)';

export function readClientCertificates(keys: Keys, route: Route): void {
  if (!keys.has(secretKey)) return keys.unused(dependentKeys, `it needs \`${secretKey}\` on the same Ingress`);
  route.hostSettings.push({ keys: [secretKey, ...dependentKeys], protects: true });
  const mode = readMode(keys);
  const policy = readPolicy(keys);
  // Many servers read `ssl_client_verify` as `ssl-client-verify`.
  const origin = keys.origin(secretKey);
  route.clientSteps.push({ do: [requestHeader('ssl*client*', '')], origin });
  if (mode !== 'off') {
    if (policy !== undefined) route.tls.clients = policy;
    route.clientSteps.push(...withOrigin(origin, verificationSteps(mode, policy, readErrorPage(keys))));
  }
  route.clientSteps.push(...withOrigin(keys.origin(nameKey), nameSteps(keys)));
  route.requestHeaders.push(
    ...certificateHeaders(keys).map(([name, value]) => ({ ...requestHeader(name, value), origin })),
  );
  if (mode === 'on' && route.httpsRedirect === false) {
    keys.setVerdict(
      secretKey,
      'differs',
      failingDifference('plain HTTP requests are refused, while nginx serves them without a certificate'),
    );
  }
}

/** The headers that describe the client's certificate to the backend and to the server of `auth-url`. */
export function certificateHeaders(keys: Keys): (readonly [name: string, value: string])[] {
  return [
    ['ssl-client-verify', verify],
    ['ssl-client-subject-dn', '$ssl_client_s_dn'],
    ['ssl-client-issuer-dn', '$ssl_client_i_dn'],
    ...(keys.flag(passKey) === true ? [['ssl-client-cert', '$ssl_client_escaped_cert'] as const] : []),
  ];
}

/** For ingress-nginx, every unknown value means `on`, even `false` and `Off`. */
function readMode(keys: Keys): Mode {
  const text = keys.text(modeKey) ?? 'on';
  const mode = modes.find((one) => one === text);
  if (mode === undefined && !/^(true|on)$/i.test(text)) {
    keys.setVerdict(
      modeKey,
      'invalid',
      `is ${quoted(text)}, so certificates are required; expected one of ${modes.join(', ')}`,
      false,
    );
  }
  return mode ?? 'on';
}

function readPolicy(keys: Keys): ClientPolicy | undefined {
  // For ingress-nginx, 0 means the default.
  const depth = Math.max(1, keys.count(depthKey) ?? 1);
  const entries = keys.entries(secretKey, 'Secret');
  if (entries === undefined) return undefined;
  const placeholder = placeholderIn(entries);
  if (placeholder !== undefined) return { id: placeholder, ca: placeholder, crl: placeholder, depth };
  const { 'ca.crt': caText = '', 'ca.crl': crlText = '' } = entries;
  // As in nginx, PEM blocks other than certificates are skipped. If that fails, the whole text may have an unusual layout.
  const plainBlocks = readCaBundle(pemBlocks(caText, 'CERTIFICATE').join(''));
  const ca = typeof plainBlocks === 'string' ? plainBlocks : readCaBundle(caText);
  const crl = crlText === '' ? '' : readRevocationLists(crlText);
  if (typeof ca !== 'string') keys.setVerdict(secretKey, 'invalid', `names a Secret whose key \`ca.crt\` ${ca.fault}`);
  if (typeof crl !== 'string')
    keys.setVerdict(secretKey, 'invalid', `names a Secret whose key \`ca.crl\` ${crl.fault}`);
  if (typeof ca !== 'string' || typeof crl !== 'string') return undefined;
  return { id: shortDigest(`${depth}\n${ca}${crl}`), ca, crl, depth };
}

function readErrorPage(keys: Keys): string | undefined {
  const page = textWithVariables(keys, pageKey);
  if (page === undefined || /^https?:\/\//i.test(page)) return page;
  keys.setVerdict(
    pageKey,
    'differs',
    'refused clients get 400, because no path of the host is served to them; use a full URL',
  );
  return undefined;
}

function verificationSteps(mode: Mode, policy: ClientPolicy | undefined, page: string | undefined): Step[] {
  const refuse = (body: string, reason: string): Action[] => [
    { respond: page === undefined ? { status: 400, body, reason } : { status: 302, location: page, reason } },
  ];
  const failed: Condition[] = [{ value: verify, equals: 'SUCCESS', not: true }, hasCertificate];
  if (mode === 'optional_no_ca') failed.push({ value: verify, matches: unknownAuthority, not: true });
  const steps: Step[] = [
    // The host may use a different CA than this Ingress: one from another namespace, or from a unit that a proxy has
    // kept.
    {
      when: [{ value: '$ssl_client_policy', equals: policy?.id ?? 'unknown', not: true }, hasCertificate],
      do: [{ respond: { status: 503, reason: 'the host verifies clients with other settings than this Ingress' } }],
    },
    { when: failed, do: refuse(`The SSL certificate error: ${verify}\n`, 'the client certificate is not valid') },
  ];
  if (mode !== 'on') return steps;
  const missing = refuse('No required SSL certificate was sent\n', 'the client has sent no certificate');
  return [...steps, { when: [{ ...hasCertificate, not: true }], do: missing }];
}

function nameSteps(keys: Keys): Step[] {
  const expected = '`CN=` and a regular expression without look-around or back-references, such as `CN=(a|b)$`';
  const matches = keys.parsed(nameKey, (text) => (text.startsWith('CN=') && isRegexp(text) ? text : null), expected);
  if (matches === undefined) return [];
  const reason = 'the subject of the client certificate does not match';
  return [
    {
      when: [{ value: '$ssl_client_s_dn', matches, not: true }],
      do: [{ respond: { status: 403, body: 'client certificate unauthorized', reason } }],
    },
  ];
}

function isRegexp(text: string): boolean {
  try {
    compile(text);
    return true;
  } catch (error) {
    if (error instanceof RegexpError) return false;
    throw error;
  }
}
