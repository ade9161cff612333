// Everything in which the configuration under test differs from the real one. Routes and flows are never changed.

import type { Control } from '#operator/control/control.ts';
import { noMetadata, parseKey, titleOf } from '#operator/resources/object.ts';
import type { AnyUnit, EndpointsContent, Unit } from '#proxy/common/contract/units/units.ts';
import { createAuthority, issueServer, type KeyedCertificate } from '#proxy/common/primitives/crypto/certificate.ts';
import { isAutoCert, lastPartOfUnit, parseEndpoints } from '#proxy/common/contract/units/names.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import { loopback, type Network } from './network.ts';
import type { Sessions } from './sessions.ts';
import type { StandIns } from './stand-ins.ts';
import type { Tokens } from './tokens.ts';

interface Parts {
  readonly network: Network;
  readonly standIns: StandIns;
  readonly tokens: Tokens;
  readonly sessions: Sessions;
}

const yearMs = 365 * 86_400_000;

/** Creates the Services, TLS Secrets and GatewayClasses that only a cluster has, and returns their titles. */
export async function addMissing({ compiler, store, loop }: Control, hosts: readonly string[]): Promise<string[]> {
  const added = new Map<string, string[]>();
  const { certificate, key } = certificateFor(hosts);
  const secret = { type: 'kubernetes.io/tls', stringData: { 'tls.crt': certificate, 'tls.key': key } };
  // Compile only names the ports that a Service lacks once the Service exists.
  for (let before = -1; before !== store.sequence; await loop.settled()) {
    before = store.sequence;
    for (const { code, facts = {} } of [...compiler.diagnostics().values()].flat()) {
      const { related = '', isMissing = code === 'SecretPending', missingPort: port, controllerName } = facts;
      if (!isMissing && port === undefined) continue;
      const { kind, namespace, name } = parseKey(related);
      const title = titleOf({ kind, namespace, name });
      // Only the chart's own classes are created.
      if (controllerName !== undefined && !added.has(title)) {
        added.set(title, []);
        store.apply([{ type: 'upsert', object: { ...noMetadata, kind, namespace, name, spec: { controllerName } } }]);
      }
      const known = added.get(title);
      if (kind !== 'Service' && !(kind === 'Secret' && code.startsWith('Secret'))) continue;
      if (port === undefined ? known !== undefined : known?.includes(port) !== false) continue;
      const wanted = port === undefined ? [] : [...(known ?? []), port];
      added.set(title, wanted);
      const ports = wanted.map((each, i) => ({ name: each, port: Number(each) || 60_000 + i }));
      const spec = kind === 'Secret' ? secret : { ports };
      store.apply([{ type: 'upsert', object: { ...noMetadata, kind, namespace, name, spec } }]);
    }
  }
  return [...added.keys()];
}

export function replacedContent(unit: AnyUnit, parts: Parts): AnyUnit['content'] {
  if (unit.kind === 'listener') {
    const { http3: _, ...content } = unit.content;
    return { ...content, address: loopback, port: 0, proxyProtocolFrom: [] };
  }
  if (unit.kind === 'upstream') {
    const { health: _, proxyProtocol: __, ...content } = unit.content;
    for (const { host, port } of content.servers) parts.standIns.add(parts.network.serverAt(host, port));
    return content;
  }
  if (unit.kind === 'broker' && unit.content.service !== null) {
    const { redis: _, sqlite: __, ...service } = unit.content.service;
    return { ...unit.content, service };
  }
  if (unit.kind === 'pipeline')
    return {
      ...unit.content,
      filters: unit.content.filters.map((filter) => {
        const spec = filterSchemas.get(filter.kind)?.inTests?.(filter.spec) ?? filter.spec;
        return parts.sessions.withTestSecret(parts.tokens.withTestKeys({ ...filter, spec }));
      }),
    };
  if (unit.kind === 'certificate' && isAutoCert(unit.name)) {
    const names = [lastPartOfUnit(unit.name)];
    return { ...certificateFor(names), names, notBefore: 0, notAfter: Date.now() + yearMs };
  }
  return unit.kind === 'endpoints' ? endpointsOf(unit, parts) : unit.content;
}

/** Endpoints in the files stay. A Service without any, and each service of a registry, gets one. */
function endpointsOf({ name, content }: Unit<'endpoints'>, { network, standIns }: Parts): EndpointsContent {
  const endpoint = (server: string) => {
    standIns.add(server.toLowerCase());
    return { ip: network.addressOf(server), port: 80, ready: true, terminating: false };
  };
  if (content.discovery !== undefined) {
    const discovery = content.discovery.map((each) => ({ ...each, known: true }));
    const addresses = discovery.map(({ service }, from) => ({ ...endpoint(`${service}:80`), from }));
    return { ...content, discovery, addresses };
  }
  const { namespace, name: service, port } = parseEndpoints(name);
  const server = `${service}.${namespace}.svc:${port}`;
  for (const each of content.addresses) standIns.add(network.serverAt(each.ip, each.port), server);
  return content.addresses.length > 0 ? content : { ...content, addresses: [endpoint(server)] };
}

/** The discovery document of the OpenID provider at this URL. It suffices for the redirect to the login. */
export function providerAt(url: string): object {
  const issuer = url.replace(/\/\.well-known\/.*/, '');
  const endpoints = { authorization_endpoint: `${issuer}/authorize`, token_endpoint: `${issuer}/token` };
  return { issuer, ...endpoints, jwks_uri: `${issuer}/keys` };
}

function certificateFor(hosts: readonly string[]): KeyedCertificate {
  const validity = { from: new Date(Date.now() - yearMs), to: new Date(Date.now() + yearMs) };
  return issueServer(createAuthority('test', validity), 'test', hosts, validity);
}
