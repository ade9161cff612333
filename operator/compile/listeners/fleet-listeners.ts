// The listener units for the ports of a fleet (fleet.ts), and their default certificate.

import { unitName, listenerOf, certificateOfSecret } from '#proxy/common/contract/units/names.ts';
import { emit, type Output, sameOutput } from '../engine/emit.ts';
import { type FleetSettings, fleetInput, fleetPort, selfMadeSecret } from './fleet.ts';
import { type CellKind, type Reader, levels } from '../engine/graph.ts';
import { listenerContent, portSettingsOf } from './port-settings.ts';
import { certificateCell, noCertificate, secretPair } from './secret-pairs.ts';
import { certificatePlaceholder } from '../unread.ts';

/** Source of units that do not come from an object. */
export const fleetSource = { origin: { kind: 'Fleet', namespace: '', name: 'default' }, inputs: '' };

/** Key: the port that clients connect to. */
export const fleetListenerCell: CellKind<Output> = {
  name: 'fleet-listener',
  level: levels.routes,
  same: sameOutput,
  compute(key, read) {
    const fleet = read.get(fleetInput, '');
    const port = fleetPort(read, key);
    if (fleet === null || port === undefined) return { units: [], diagnostics: [] };
    const settings = portSettingsOf({ ...port, http3: fleet.http3 === true, refused: false });
    const named = port.https ? defaultCertificate(read, fleet) : null;
    const content = listenerContent(port.bindPort, settings, named);
    return { units: [emit('listener', listenerOf(port.port, port.address), content, [fleetSource])], diagnostics: [] };
  },
};

const selfMadeName = unitName('certificate', 'Fleet/default/self-made');

function defaultCertificate(read: Reader, { defaultCertificate: secret, selfMade }: FleetSettings): string | null {
  if (secret !== null) {
    read.hold(certificateCell, secret);
    read.hold(absentCell, secret);
    return certificateOfSecret(secret);
  }
  if (!selfMade) return null;
  read.hold(selfMadeCell, '');
  return selfMadeName;
}

/** An empty unit if the Secret is missing or invalid, so that proxies keep the previous certificate. Key: the Secret. */
const absentCell: CellKind<Output> = {
  name: 'absent-default-certificate',
  level: levels.servers,
  same: sameOutput,
  compute(secret, read) {
    // `certificateCell` has the unit of an unread Secret.
    if (!('code' in secretPair(read, secret)) || certificatePlaceholder(read, secret) !== null)
      return { units: [], diagnostics: [] };
    return {
      units: [emit('certificate', certificateOfSecret(secret), noCertificate, [fleetSource])],
      diagnostics: [],
    };
  },
};

/** The unit is the same for all ports. Key: ''. */
const selfMadeCell: CellKind<Output> = {
  name: 'self-made-certificate',
  level: levels.servers,
  same: sameOutput,
  compute(_, read) {
    const reading = secretPair(read, `${selfMadeSecret.namespace}/${selfMadeSecret.name}`);
    if ('code' in reading) return { units: [], diagnostics: [] };
    const { certificate, key, notBefore, notAfter } = reading.pair;
    const content = { certificate, key, names: [], notBefore, notAfter };
    return { units: [emit('certificate', selfMadeName, content, [fleetSource])], diagnostics: [] };
  },
};
