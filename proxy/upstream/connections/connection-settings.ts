// The settings of an upstream that decide how its connections are opened and kept. Upstreams with equal settings get the
// same object, so identity tells whether they may share connections.

import type { EndpointsContent, UpstreamContent } from '#proxy/common/contract/units/units.ts';
import { canonicalJson } from '#proxy/common/primitives/canonical.ts';
import { parsedOnce } from '#proxy/common/primitives/parsed-once.ts';

const settingNames = [
  'servers',
  'protocol',
  'keepsVersion',
  'endpointScheme',
  'tls',
  'proxyProtocol',
  'connectTimeout',
  'maxIdleConns',
  'maxIdleConnsPerHost',
] as const;

export type ConnectionSettings = Pick<UpstreamContent, (typeof settingNames)[number]>;

const withoutTls = { verify: true, ca: '', certificate: '', key: '' };

// Type-safe because only this file writes the texts.
const internSettings = parsedOnce((text) => JSON.parse(text) as ConnectionSettings);
const internTls = parsedOnce((text) => JSON.parse(text) as UpstreamContent['tls']);

/** Keeps one copy of equal TLS settings, because a bundle of CAs can have 192 KiB. */
export function withSharedTls(content: UpstreamContent): UpstreamContent {
  return content.tls.ca === '' ? content : { ...content, tls: internTls(JSON.stringify(content.tls)) };
}

/**
 * Returns the settings in effect for these endpoints. An Ingress and an HTTPRoute state different defaults, and would
 * otherwise never agree.
 */
export function effectiveSettings(content: UpstreamContent, endpoints: EndpointsContent | null): ConnectionSettings {
  let { protocol, endpointScheme, tls } = content;
  // Servers, and the addresses from a registry, each have a scheme and a protocol of their own.
  if (endpoints !== null && endpoints.discovery === undefined && content.servers.length === 0) {
    protocol ??= endpoints.protocol ?? 'http1';
    endpointScheme ??= endpoints.scheme;
    if (endpointScheme === 'http' && tls.mesh !== true) tls = withoutTls;
  }
  const configured = Object.fromEntries(settingNames.map((name) => [name, content[name]]));
  return internSettings(canonicalJson({ ...configured, protocol, endpointScheme, tls }));
}

/** Whether effectiveSettings() gives the same result for both. */
export function haveSameProtocol(a: EndpointsContent | null, b: EndpointsContent | null): boolean {
  const isDiscovered = (endpoints: EndpointsContent | null): boolean => endpoints?.discovery !== undefined;
  return a?.scheme === b?.scheme && a?.protocol === b?.protocol && isDiscovered(a) === isDiscovered(b);
}
