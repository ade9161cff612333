// `easegress explain --from SERVICE`: a call in the mesh, as the caller's sidecar and then the receiver's would route it.

import { withStatus } from '#proxy/common/contract/reports/explanation.ts';
import { workloadId } from '#proxy/common/contract/mesh-identity.ts';
import { type MeshServiceName, sidecarListener } from '#proxy/common/contract/sidecar.ts';
import { SettingsError } from '#proxy/common/process/flags.ts';
import { askIntercepting, asSeenBy, type Call, configuredService, type Units } from './explain-interception.ts';
import { accountsOf, referredService } from './resources/service-mesh.ts';
import { type Explain, hostOf, type ListenerAnswer } from '#operator/admin/explain/request.ts';
import { parseMeshUnit, meshUnit } from '#proxy/common/contract/units/names.ts';

export function askSidecars(units: Units, { from, request, objects }: Call, explain: Explain): ListenerAnswer[] {
  const intercepted = askIntercepting(units, { from, request, objects }, explain);
  if (intercepted !== null) return intercepted;
  const { place, method, ip } = request;
  const caller = callerOf(units, from);
  const named = request.headers.find(([name]) => name.toLowerCase() === 'x-mesh-rpc-service')?.[1];
  const authority = named?.toLowerCase() ?? hostOf(request);
  const headers = request.headers.filter(([name]) => name.toLowerCase() !== 'host');
  const question = { method, authority, target: place.target, scheme: 'http', headers, ip } as const;
  const url = `http://${authority}${place.target}`;
  const sent = { url, ...explain(units, sidecarListener(caller, 'outgoing'), question) };
  if (sent.owner === null) return [{ ...sent, answer: withStatus(404, whyUnknown(units, caller, authority)) }];
  const called = parseMeshUnit('pipeline', sent.pipeline?.name ?? '');
  if (called?.side !== 'outgoing') return [sent];
  const { namespace, name } = called;
  const [account = ''] = accountsOf(configuredService(objects, caller) ?? { name: caller.name });
  const seen = asSeenBy(units, meshUnit('rule', namespace, name, 'incoming'), workloadId(caller.namespace, account));
  const received = { url, ...explain(seen, sidecarListener({ namespace, name }, 'incoming'), question) };
  if (parseMeshUnit('pipeline', received.pipeline?.name ?? '')?.rest[0] !== 'forbidden') return [sent, received];
  const answer = withStatus(
    403,
    `\`allow\` of ${namespace}/${name} does not let ${caller.name} use this method and path`,
  );
  return [sent, { ...received, status: 403, answer }];
}

/** The namespace may be left out if only one has a service of that name. */
function callerOf(units: Units, from: string): MeshServiceName {
  const all = [...units.keys()].flatMap((unit) => {
    const sidecar = parseMeshUnit('listener', unit);
    return sidecar?.side === 'outgoing' ? sidecar.service.replace('pod:', '') : [];
  });
  const [only, ...others] = all.filter((service) => service === from || service.endsWith(`/${from}`));
  if (only !== undefined && others.length === 0) return referredService(only, '');
  const choices = (only === undefined ? all : [only, ...others]).toSorted().slice(0, 10).join(', ');
  const fault = only === undefined ? 'is not a service of a valid ServiceMesh' : 'is in several namespaces';
  throw new SettingsError(`--from: ${JSON.stringify(from)} ${fault}${choices === '' ? '' : `; use one of ${choices}`}`);
}

function whyUnknown(units: Units, caller: MeshServiceName, host: string): string {
  const [name = '', namespace = caller.namespace] = host.split('.');
  const called = `${namespace}/${name}`;
  if (!units.has(sidecarListener({ namespace, name }, 'incoming'))) return `the mesh has no service ${called}`;
  if (called === `${caller.namespace}/${caller.name}`)
    return `${called} only calls itself if its \`calls\` has its name`;
  return `${caller.name} does not know ${called}; it must be in the caller's \`calls\` (by default, all of its own namespace), and admit the caller by its \`tenant\` or \`allow\``;
}
