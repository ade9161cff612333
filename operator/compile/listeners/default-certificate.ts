// Checks the default certificate against the hosts that have no certificate of their own.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { someOf } from '#proxy/common/primitives/text/wording.ts';
import type { Reader } from '../engine/graph.ts';
import { defaultSecret, type Place } from '../engine/inputs.ts';
import { fleetInput, selfMadeSecret } from './fleet.ts';
import { coversHost, secretNamesCell } from './secret-pairs.ts';

const maxNamesShown = 8;

/**
 * Warns about the `hosts` that the default certificate is not valid for. Nothing is reported if the certificate is
 * unknown, as when a command reads files without the operator's flags. `remedy` says how to give the hosts a
 * certificate.
 */
export function defaultCertificateFindings(
  read: Reader,
  hosts: readonly string[],
  { object, path, remedy }: Place & { readonly remedy: string },
): Diagnostic[] {
  if (hosts.length === 0) return [];
  const named = read.get(defaultSecret, '');
  if (named === null && read.get(fleetInput, '')?.selfMade !== true) return [];
  const reading = read.get(secretNamesCell, named ?? `${selfMadeSecret.namespace}/${selfMadeSecret.name}`);
  if ('code' in reading) return [];
  const { names } = reading;
  const uncovered = hosts.filter((host) => !coversHost(names, host));
  if (uncovered.length === 0) return [];
  const which =
    named === null
      ? 'which is self-signed'
      : `but the one in Secret ${named} is only valid for ${someOf(names, maxNamesShown).join(', ') || 'no name'}`;
  const message = `clients of ${someOf(uncovered, maxNamesShown).join(', ')} get the default certificate, ${which}; ${remedy}`;
  return [diagnostic('CertificateNameMismatch', object, path, message)];
}
