// Warns about a server that is named like a Service in the object's namespace, as in `http://web`. Proxies resolve such
// a name in their own namespace. The name is not reinterpreted, because objects may rely on this. The same holds for a
// server that is named like an SRV record.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { fleetInput } from '../listeners/fleet.ts';
import type { Reader } from '../engine/graph.ts';
import { find, type Place } from '../engine/inputs.ts';
import { operatorNamespace, tenancyInput } from '../tenancy/options.ts';
import { about } from '../tenancy/references.ts';

/** `from`: the object that states the server. */
export function shortNameWarning(read: Reader, host: string, from: Origin, { object, path }: Place): Diagnostic[] {
  if (!/^[a-z][a-z\d-]*$/.test(host) || host === 'localhost') return [];
  const { namespace } = from;
  const isCluster = read.get(fleetInput, '') !== null;
  // Outside a cluster such names are common, and only a Service of that name suggests a mistake.
  if (!isCluster && find(read, 'Service', namespace, host) === null) return [];
  if (namespace === read.get(operatorNamespace, '') && read.get(tenancyInput, '') !== 'strict') return [];
  const remedy = isCluster
    ? `write \`${host}.${namespace}.svc\`, or the full name of another server`
    : 'name it in `service` of a pool';
  const message = `${JSON.stringify(host)} is looked up ${isCluster ? "in the gateway's namespace" : 'in DNS'}, so it does not mean Service ${namespace}/${host}; ${remedy}`;
  return [diagnostic('ServerNameUnqualified', object, path, about(`Service/${namespace}/${host}`, message))];
}

/** Some DNS servers also have addresses for such a name, so the server may work, but without the records' ports. */
export function srvNameWarning(host: string, { object, path }: Place): Diagnostic[] {
  if (!/^_[^.]+\._(?:tcp|udp)\./i.test(host)) return [];
  const message = `${JSON.stringify(host)} is the name of an SRV record, but \`servers\` only looks up addresses; put the name into \`serviceName\`, with a ServiceRegistry of \`type: dns\` (\`easegress docs servers-from-inventory\`)`;
  return [diagnostic('SuspiciousValue', object, path, message)];
}
