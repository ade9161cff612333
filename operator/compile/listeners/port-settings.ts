// Settings of a port in a comparable form. listeners.ts and fleet.ts decide where they come from and create listeners.

import type { ListenerContent, PortLimits, TlsContent } from '#proxy/common/contract/units/units.ts';
import { canonicalJson } from '#proxy/common/primitives/canonical.ts';
import { durationMs, formatDuration } from '#proxy/common/primitives/schema/duration.ts';
import type { HttpServerSpec } from '#operator/resources/http-server/http-server.ts';
import { peerLists, type PeerSetting, peerSettings } from '#operator/resources/http-server/peers.ts';
import { portLimitsOf } from '#operator/resources/http-server/port-limits.ts';
import { intermediateCiphers, intermediateCurves } from '#operator/resources/http-server/tls.ts';
import { digest } from '../engine/emit.ts';
import type { PortSettings } from '../engine/inputs.ts';

type PortFields = Pick<
  HttpServerSpec,
  | 'address'
  | 'https'
  | 'http3'
  | 'keepAlive'
  | 'keepAliveTimeout'
  | 'maxConnections'
  | PeerSetting
  | 'limits'
  | 'tls'
  | 'clientCa'
  | 'clientCrl'
  | 'refused'
>;

export function portSettingsOf(fields: PortFields): PortSettings {
  const { address, https, http3, keepAlive, keepAliveTimeout, maxConnections, limits } = fields;
  const tls = https ? tlsPolicy(fields) : null;
  return {
    address,
    https,
    http3: http3 && https,
    keepAlive,
    keepAliveTimeout: durationMs(keepAliveTimeout),
    maxConnections,
    caCertBase64: tls === null ? '' : tls.ca,
    clientAuth: tls === null ? 'none' : tls.clientAuth,
    tls: tls === null ? '' : canonicalJson(tls),
    ...peerSettingsOf(fields),
    limits: textOf(limits === undefined ? undefined : portLimitsOf(limits)),
  };
}

export function peerSettingsOf(fields: Pick<PortFields, PeerSetting>): Pick<PortSettings, PeerSetting> {
  return {
    trustedPeers: textOf(fields.trustedPeers),
    proxyProtocolFrom: textOf(fields.proxyProtocolFrom),
    optionalProxyProtocolFrom: textOf(fields.optionalProxyProtocolFrom),
    realIpFrom: textOf(fields.realIpFrom),
    trustedHops: textOf(fields.trustedHops),
    trustForwardedProto: textOf(fields.trustForwardedProto || undefined),
  };
}

export const settingNames = [
  'address',
  'https',
  'http3',
  'keepAlive',
  'keepAliveTimeout',
  'maxConnections',
  'caCertBase64',
  'clientAuth',
  'tls',
  ...peerSettings,
  'limits',
] as const;

export function sameSettings(a: PortSettings | null, b: PortSettings | null): boolean {
  return a === b || (a !== null && b !== null && settingNames.every((name) => a[name] === b[name]));
}

/** `certificate`: unit of the default certificate. */
export function listenerContent(port: number, settings: PortSettings, certificate: string | null): ListenerContent {
  const content: ListenerContent = {
    audience: 'default',
    address: settings.address,
    port,
    placement: 'all',
    protocol: settings.https ? 'https' : 'http',
    keepAlive: settings.keepAlive,
    keepAliveTimeout: settings.keepAliveTimeout,
    maxConnections: settings.maxConnections,
  };
  if (settings.https) content.tls = { ...(JSON.parse(settings.tls) as TlsPolicy), defaultCertificate: certificate };
  if (settings.http3) content.http3 = true;
  const { trustedHops, limits } = settings;
  for (const name of peerLists) if (settings[name] !== '') content[name] = JSON.parse(settings[name]) as string[];
  if (trustedHops !== '') content.trustedHops = Number(trustedHops);
  if (settings.trustForwardedProto !== '') content.trustForwardedProto = true;
  if (limits !== '') content.limits = JSON.parse(limits) as PortLimits;
  return content;
}

/** For comparison; `` if not set. */
function textOf(value: unknown): string {
  return value === undefined ? '' : canonicalJson(value);
}

type TlsPolicy = Omit<TlsContent, 'defaultCertificate'>;

/** TLS settings of a port. For a refused server, only the client authentication is used. */
function tlsPolicy({ tls: configured, clientCa, clientCrl, refused }: PortFields): TlsPolicy {
  const tls = refused ? undefined : configured;
  const { ciphers = [], curves = [] } = tls ?? {};
  return {
    minVersion: tls?.minVersion ?? 'TLSv1.2',
    maxVersion: tls?.maxVersion ?? 'TLSv1.3',
    ciphers: [...(ciphers.length === 0 ? intermediateCiphers : ciphers)],
    curves: [...(curves.length === 0 ? intermediateCurves : curves)],
    clientAuth: clientCa === '' ? 'none' : (tls?.clientAuth ?? 'required'),
    ca: clientCa,
    crl: clientCrl,
  };
}

/** Messages show longer values as a digest. The limits of a port are always shorter. */
const maxShownLength = 200;

/** The values of the port and of the server, for a message. */
export function shownSettings(name: keyof PortSettings, ...both: readonly [PortSettings, PortSettings]): string[] {
  const [a, b] = both;
  if (name === 'tls' || (name === 'limits' && a.limits !== '' && b.limits !== '')) return shownParts(name, a, b);
  return both.map((each) => shown(name, each));
}

function shown(name: keyof PortSettings, settings: PortSettings): string {
  const value = settings[name];
  if (name === 'keepAliveTimeout') return formatDuration(settings.keepAliveTimeout);
  if (name === 'caCertBase64') return settings.caCertBase64 === '' ? 'none' : digest(settings.caCertBase64);
  if (name === 'limits' || peerSettings.some((setting) => setting === name)) {
    const text = String(value);
    if (text.length > maxShownLength) return digest(text);
    return text === '' ? 'not set' : text;
  }
  return value === '' ? 'empty' : String(value);
}

const maxParts = 2;

/** Shows only some differences, starting with fields that both sides set. The full settings are too long. */
function shownParts(name: 'tls' | 'limits', a: PortSettings, b: PortSettings): string[] {
  if (a[name] === '' || b[name] === '') return [a, b].map((each) => (each[name] === '' ? 'none' : 'set'));
  const [theirs = {}, ours = {}] = [a, b].map((each) => JSON.parse(each[name]) as Record<string, unknown>);
  const different = Object.keys({ ...theirs, ...ours }).filter((part) => textOf(theirs[part]) !== textOf(ours[part]));
  const inBoth = different.filter((part) => part in theirs && part in ours);
  const parts = [...new Set([...inBoth, ...different])].slice(0, maxParts);
  return [theirs, ours].map((all) => canonicalJson(Object.fromEntries(parts.map((part) => [part, all[part]]))));
}
