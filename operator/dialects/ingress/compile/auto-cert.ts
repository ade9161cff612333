// The certificates that an Ingress gets by ACME, and an owner without rules that adds them to the HTTPS port.

import { type Output, emit } from '#operator/compile/engine/emit.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import type { Parsed } from '#operator/compile/engine/inputs.ts';
import { autoCertificates } from '#operator/compile/hooks.ts';
import { ownerContent } from '#operator/compile/routes/owner-content.ts';
import { autoCertAnnotation } from '#operator/resources/auto-cert.ts';
import { formatPath } from '#operator/resources/validation/finding.ts';
import { hostShareCell } from './hosts.ts';
import { ingressPortCell } from './listeners.ts';

export function autoCertUnits(read: Reader, { object, source }: Parsed<'Ingress'>): Output {
  const stated = object?.spec.autoCert;
  const listener = stated === undefined ? null : read.get(ingressPortCell, 'https');
  if (object === null || stated === undefined || listener === null) return { units: [], diagnostics: [] };
  const { namespace, name, createdAt } = object;
  const id = `${namespace}/${name}`;
  const hosts = stated.hosts.filter((host) => read.get(hostShareCell, `${id} ${host}`) !== null);
  if (hosts.length === 0 && stated.hosts.length > 0) return { units: [], diagnostics: [] };
  const path = formatPath(['metadata', 'annotations', autoCertAnnotation]);
  const prefix = `certificate/${namespace}/Ingress:${name}`;
  const { units, diagnostics } = autoCertificates(read, { source, path, manager: stated.manager, hosts, prefix });
  const content = {
    ...ownerContent(listener, { rank: 1, createdAt, key: id }, []),
    certificates: units.map(({ unit }) => unit.name),
  };
  return {
    units: units.length === 0 ? [] : [emit('owner', `owner/Ingress/${id}/autoCert`, content, [source]), ...units],
    diagnostics,
  };
}
