// The sections of a ClientTrafficPolicy. Most of them become port settings in the chart's values, which apply to all Gateways.

import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { keepAliveSection, tuningSections } from './backend-traffic.ts';
import { clientAddressSections } from './client-address.ts';
import { hasOperator, withholdCredential } from './conditions.ts';
import type { Field } from './field.ts';
import type { Part, Section } from './sections.ts';

export const clientTrafficSections: readonly Section[] = [
  { path: 'tls.clientValidation', protects: true, convert: clientValidation },
  // These headers often remove or overwrite an identity that a client could forge.
  { path: 'headers.earlyRequestHeaders', protects: true, convert: earlyHeaders },
  { path: 'headers.withUnderscoresAction', convert: underscores },
  { path: 'path', convert: paths },
  {
    path: 'headers.lateResponseHeaders',
    convert: (field) => ({
      steps: [{ filter: { name: 'response-headers', kind: 'ResponseAdaptor', finalHeader: headerChanges(field) } }],
    }),
  },
  ...clientAddressSections,
  { path: 'tls', convert: tls },
  { path: 'timeout.http', convert: timeouts },
  { path: 'connection.connectionLimit', convert: connectionLimit },
  { path: 'http3', convert: (field) => (field.accept({}) ? { proxy: { http3: true } } : {}) },
  // `TerminateStream` needs no conversion, because our proxies only reset the stream of a malformed HTTP/2 request.
  { path: 'http2.onInvalidMessage', convert: (field) => (field.accept('TerminateStream'), {}) },
  keepAliveSection,
  ...tuningSections,
];

function clientValidation(field: Field): Part {
  field.at('optional').accept(false);
  field.at('mode').accept('RequireAndVerify');
  const references = field.at('caCertificateRefs').items();
  if (references.length === 0) field.refuse('it names no CA');
  const caCertificateRefs = references.map((reference) => {
    reference.at('group').accept('');
    const kind = reference.at('kind').choice({ Secret: 'Secret', ConfigMap: 'ConfigMap' }, 'Secret');
    return { group: '', kind, name: reference.at('name').text(), namespace: reference.at('namespace').text() };
  });
  return { clientValidation: { caCertificateRefs } };
}

function earlyHeaders(field: Field): Part {
  const { del = [], set, add } = headerChanges(field);
  const removed = new Set(del.map((name) => name.toLowerCase()));
  // Envoy removes headers after it has set and added the others.
  const kept = (headers: Mapping): Mapping =>
    Object.fromEntries(Object.entries(headers).filter(([name]) => !removed.has(name.toLowerCase())));
  return { edge: { header: { del: del.filter((name) => !setLater.test(name)), set: kept(set), add: kept(add) } } };
}

/** Envoy sets these headers again after the early changes. Our proxies have by then replaced the client's values. */
const setLater = /^x-(?:forwarded-(?:for|proto)|request-id|envoy-external-address)$/i;

function underscores(field: Field): Part {
  return { edge: { underscores: field.choice({ Allow: 'allow', DropHeader: 'drop', RejectRequest: 'reject' }) } };
}

function paths(field: Field): Part {
  field.accept({});
  const escapedSlashes = field.at('escapedSlashesAction').choice({
    KeepUnchanged: 'keep',
    RejectRequest: 'reject',
    UnescapeAndForward: 'unescape',
    UnescapeAndRedirect: 'redirect',
  });
  return { edge: { escapedSlashes, mergeSlashes: field.at('disableMergeSlashes').flag() ? false : undefined } };
}

export function headerChanges(field: Field): { del: string[] | undefined; set: Mapping; add: Mapping } {
  const pairs = (list: Field): Mapping => {
    const entries = list.items().flatMap((header) => {
      const [name = '', value] = [header.at('name').text(), header.at('value')];
      withholdCredential(name, value);
      if (hasOperator(value.text())) value.refuse("it has one of Envoy's operators; use a Rewriter");
      return value.outcome.state === 'carried' ? [[name, value.text()] as const] : [];
    });
    return Object.fromEntries(entries);
  };
  return { del: field.at('remove').list(), set: pairs(field.at('set')), add: pairs(field.at('add')) };
}

function tls(field: Field): Part {
  field.at('alpnProtocols').accept(['h2', 'http/1.1']);
  // Our proxies accept TLS 1.2 to 1.3 by default, so only a narrower range needs a setting.
  const minVersion = field.at('minVersion').choice({ Auto: undefined, '1.2': undefined, '1.3': 'TLSv1.3' });
  const maxVersion = field.at('maxVersion').choice({ Auto: undefined, '1.2': 'TLSv1.2', '1.3': undefined });
  return (minVersion ?? maxVersion) === undefined ? {} : { port: { tls: { minVersion, maxVersion } } };
}

function timeouts(field: Field): Part {
  // Our proxies never limit the total duration of an upload, so only `0s`, which means no limit, can be carried over.
  field.at('requestReceivedTimeout').accept('0s');
  const headerTimeout = field.at('requestHeadersReceivedTimeout').text();
  const limits = headerTimeout === undefined ? undefined : { headerTimeout };
  return { port: { keepAliveTimeout: field.at('idleTimeout').text(), limits } };
}

function connectionLimit(field: Field): Part {
  const connectionLifetime = field.at('maxConnectionDuration').text();
  const maxConnections = field.at('value').number();
  if (connectionLifetime === undefined) return { port: { maxConnections } };
  return {
    port: { maxConnections, limits: { connectionLifetime } },
    difference: '`maxConnectionDuration` no longer ends WebSockets, or the connections of TCP and TLS routes',
  };
}
