import type { ListenerContent, PortLimits } from '#proxy/common/contract/units/units.ts';
import { type ConnectionLimits, requestHeadLimits } from '#proxy/protocols/http/limits.ts';

/** Does not include certificates, which are replaced without closing connections. */
export function policyOf({ protocol, tls, mqtt }: ListenerContent): string {
  return JSON.stringify([protocol, mqtt?.broker, tls === undefined ? null : { ...tls, defaultCertificate: null }]);
}

/** Like policyOf(), without the settings for client certificates. */
export function transportPolicyOf(content: ListenerContent): string {
  return policyOf({ ...content, tls: content.tls && { ...content.tls, clientAuth: 'none', ca: '', crl: '' } });
}

export function limitsOf(usual: ConnectionLimits, configured: PortLimits): ConnectionLimits {
  const {
    headerTimeout = usual.headerTimeout,
    bodyTimeout = usual.bodyTimeout,
    writeTimeout = usual.writeTimeout,
    connectionLifetime = usual.connectionLifetime,
    minBodyRate = usual.minBodyRate,
  } = configured;
  const head = configured.headerFields === undefined ? {} : requestHeadLimits(configured.headerFields);
  return { ...usual, ...head, headerTimeout, bodyTimeout, writeTimeout, connectionLifetime, minBodyRate };
}
