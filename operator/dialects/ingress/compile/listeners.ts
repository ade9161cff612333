// The two ports for Ingresses. If the fleet or an HTTPServer uses one of them, its settings come from there
// (compile/listeners/listeners.ts). Otherwise the port opens with default settings as soon as an Ingress needs it. The private
// port is a third one, which only exists if it is configured.

import type { ListenerContent } from '#proxy/common/contract/units/units.ts';
import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { defaultKeepAlive } from '#operator/resources/http-server/http-server.ts';
import { intermediateCiphers, intermediateCurves } from '#operator/resources/http-server/tls.ts';
import { emit, type Output, sameOutput } from '#operator/compile/engine/emit.ts';
import { fleetInput } from '#operator/compile/listeners/fleet.ts';
import { type CellKind, type Reader, levels } from '#operator/compile/engine/graph.ts';
import { portClaims, defaultSecret } from '#operator/compile/engine/inputs.ts';
import { settingsOf } from '#operator/compile/listeners/listeners.ts';
import { certificateCell } from '#operator/compile/listeners/secret-pairs.ts';
import { listenerOf, certificateOfSecret } from '#proxy/common/contract/units/names.ts';
import { ingresses } from './claims.ts';
import { isServed } from './class.ts';
import { ingressOptions } from './options.ts';

export const ingressPorts = ['http', 'https', 'private'] as const;
export type IngressPort = (typeof ingressPorts)[number];

/** Without a cluster, only clients on the same machine count as inside. */
const privateAddress = '127.0.0.1';
const loopback = /^(?:127(?:\.\d+){3}|::1|localhost)$/;

/** Name of the listener for Ingress hosts, or null. Key: an IngressPort. */
export const ingressPortCell: CellKind<string | null> = {
  name: 'ingress-port',
  level: levels.pipelines,
  same: (before, after) => before === after,
  compute(port, read) {
    const options = read.get(ingressOptions, '');
    const number = options[port as IngressPort];
    if (number === null) return null;
    const settings = settingsOf(read, String(number));
    const isOfFolder = port === 'private' && read.get(fleetInput, '') === null;
    if (isOfFolder && settings !== null && !loopback.test(settings.address)) return null;
    if (settings !== null) return settings.https === (port === 'https') ? listenerOf(number, settings.address) : null;
    if (port === 'private') return listenerOf(number, privateAddress);
    return options.alwaysOpen || isNeeded(read, port === 'https') ? listenerOf(number, '') : null;
  },
};

/** Whether the HTTPS port asks all clients for certificates. Key: ``. */
export const portVerifiesClientsCell: CellKind<boolean> = {
  name: 'ingress-port-verifies-clients',
  level: levels.pipelines,
  same: (before, after) => before === after,
  compute: (_, read) => (settingsOf(read, String(read.get(ingressOptions, '').https))?.clientAuth ?? 'none') !== 'none',
};

/** Key: an IngressPort. */
export const ingressListenerCell: CellKind<Output> = {
  name: 'ingress-listener',
  level: levels.routes,
  same: sameOutput,
  compute(port, read) {
    const options = read.get(ingressOptions, '');
    const { className } = options;
    const defaultCertificate = read.get(defaultSecret, '');
    const number = options[port as IngressPort];
    const name = read.get(ingressPortCell, port);
    // Ports of a fleet, an HTTPServer or a Gateway already have a listener unit.
    const key = String(number);
    const othersMake =
      read.get(fleetInput, '') !== null || read.get(portClaims, key) !== null || settingsOf(read, key) !== null;
    if (number === null || name === null || othersMake) return { units: [], diagnostics: [] };
    const content: ListenerContent = {
      audience: 'default',
      address: port === 'private' ? privateAddress : '',
      port: number,
      placement: 'all',
      protocol: port === 'https' ? 'https' : 'http',
      keepAlive: true,
      keepAliveTimeout: durationMs(defaultKeepAlive),
      maxConnections: 10_240,
    };
    if (port === 'https') {
      if (defaultCertificate !== null) read.hold(certificateCell, defaultCertificate);
      if (read.get(ingressOptions, '').http3) content.http3 = true;
      content.tls = {
        minVersion: 'TLSv1.2',
        maxVersion: 'TLSv1.3',
        ciphers: [...intermediateCiphers],
        curves: [...intermediateCurves],
        clientAuth: 'none',
        ca: '',
        crl: '',
        defaultCertificate: defaultCertificate === null ? null : certificateOfSecret(defaultCertificate),
      };
    }
    // The IngressClass is the source, so that the unit does not change when Ingresses are deleted.
    const origin = { kind: 'IngressClass', namespace: '', name: className };
    return { units: [emit('listener', name, content, [{ origin, inputs: '' }])], diagnostics: [] };
  },
};

/** Whether an Ingress is served, or one with TLS if `tls` is set. */
function isNeeded(read: Reader, tls: boolean): boolean {
  for (const [id, claim] of read.get(ingresses, '')?.entries() ?? []) {
    if ((claim.tls || !tls) && isServed(read, id)) return true;
  }
  return false;
}
