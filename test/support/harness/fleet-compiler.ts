import type { RawObject } from '#operator/resources/object.ts';
import { readFleetPorts } from '#operator/resources/http-server/fleet-port.ts';
import { ingressOfFiles } from '#operator/dialects/ingress/compile/options.ts';
import { createCompiler } from '../extensions.ts';

/** Compiles as in a cluster with the chart's default values, where the fleet owns ports 80 and 443. */
export function fleetCompiler(objects: readonly RawObject[], trace?: (step: string) => void) {
  const read = readFleetPorts('');
  if ('faults' in read) throw new Error(read.faults.join());
  const compiler = createCompiler({
    portMode: 'fleet',
    fleet: { ports: read.ports, defaultCertificate: null, selfMade: false },
    ingress: { ...ingressOfFiles, http: 80, https: 443, alwaysOpen: true },
    ...(trace === undefined ? {} : { trace }),
  });
  compiler.update(objects.map((object) => ({ type: 'upsert', object })));
  return compiler;
}
