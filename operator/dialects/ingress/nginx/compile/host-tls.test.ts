import { describe, expect, it } from 'vitest';
import { noNginxClass } from '../annotations/options.ts';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { object } from '#test/support/fixtures/manifests.ts';
import { nginxIngress } from '#test/support/gateway/nginx-world.ts';
import { base64, inline } from '#test/support/fixtures/tls-manifests.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { ingressOfFiles } from '#operator/dialects/ingress/compile/options.ts';
import { readDocument, compile } from '#test/support/extensions.ts';

type Documents = Readonly<Record<string, unknown>>[];

function compiled(documents: Documents, enabled = '') {
  const objects = [...service('app', 1), ...documents].flatMap((document) => readDocument(document, '').objects);
  const nginx = { ...noNginxClass, className: 'nginx', config: { 'enable-ssl-passthrough': enabled } };
  const { upserts, diagnostics } = compile(objects, { portMode: 'files', ingress: { ...ingressOfFiles, nginx } });
  return {
    passes: upserts.some(({ unit }) => unit.kind === 'owner' && unit.content.tls?.passthrough !== undefined),
    messages: JSON.stringify([...diagnostics].filter(([key]) => key.startsWith('Ingress/'))),
  };
}

const passing = (keys = {}, more = {}) => nginxIngress('a', { 'ssl-passthrough': 'true', ...keys }, more);
const internal = { 'whitelist-source-range': '10.0.0.0/8' };
const below = { host: 'a', paths: { '/b': 'app' } };
const ourClass = { spec: { ingressClassName: 'easegress' } };
const authority = testAuthority('port');
const verifyingPort = {
  ...object('HTTPServer', 'port', {}),
  spec: { port: ingressOfFiles.https, ...inline(authority.server('b'), { caCertBase64: base64(authority.ca) }) },
};

describe('ssl-passthrough', () => {
  it.each<[string, string, Documents]>([
    ['ingress-nginx ignores it unless', '', [passing()]],
    ['ssl-passthrough work as in', '', [passing({ 'backend-protocol': 'HTTPS' }, ourClass)]],
    ['do not apply to HTTPS', 'true', [passing(internal)]],
    ['do not apply to HTTPS', '', [passing(), nginxIngress('b', internal, { ...below, namespace: 'other' })]],
  ])('is applied and says "%s" with the option "%s"', (text, enabled, documents) => {
    const { passes, messages } = compiled(documents, enabled);
    expect(messages).toContain(text);
    expect(passes).toBe(true);
  });

  it.each<[string, string, Documents]>([
    ['is off, so TLS ends at the gateway', 'false', [passing()]],
    ['restrictions of Ingress a', '', [passing({ 'limit-rps': '1' })]],
    ['restrictions of Ingress b', '', [passing(), nginxIngress('b', {}, below)]],
    ['Ingress a are closed', 'true', [passing({ 'auth-tls-secret': 'absent' })]],
    ['no path `/`', 'true', [passing({}, below)]],
    ['the rule has no host', 'true', [passing({}, { host: '' })]],
    ['never does that for a wildcard', 'true', [passing(internal, { host: '*.a.test' })]],
    ['not known to use TLS', '', [passing({}, ourClass)]],
    ['namespace default has a', 'true', [nginxIngress('b', {}, below), passing({}, { namespace: 'other' })]],
    ['the HTTPS port verifies', 'true', [passing(), verifyingPort]],
  ])('is not applied and says "%s" with the option "%s"', (text, enabled, documents) => {
    const { passes, messages } = compiled(documents, enabled);
    expect(messages).toContain(text);
    expect(passes).toBe(false);
  });
});
