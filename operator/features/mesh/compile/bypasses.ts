// Warnings about traffic that sidecars without interception do not see. The operator cannot know whether a client obeys
// `http_proxy`, so it reports only what objects show.

import { type CellKind, levels } from '#operator/compile/engine/graph.ts';
import { find, serviceSlices } from '#operator/compile/engine/inputs.ts';
import type { DiscoveryLookup } from '#operator/compile/hooks.ts';
import { attachments } from '#operator/compile/targets.ts';
import { portsWith, about } from '#operator/compile/tenancy/references.ts';
import { diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { annotationPrefix, meshLabel, meshServiceLabel } from '../resources/pod.ts';
import { meshService } from './claims.ts';
import { claimed, sidecarPodOf } from './interception/workloads.ts';
import { interceptsCell } from './members.ts';

const intercept = `give the namespace the label \`${meshLabel}: enabled\` instead of labelling Pods with ${meshServiceLabel}`;

/** The warnings for a service, or null if all of its sidecars intercept. Key: `namespace/service`. */
export const bypassesCell: CellKind<readonly string[] | null> = {
  name: 'mesh-bypasses',
  level: levels.objects,
  same: sameValue,
  compute(key, read) {
    const [namespace = '', name = ''] = key.split('/');
    const sidecars = claimed(read, serviceSlices, key)
      .flatMap(({ endpoints }) => endpoints)
      .flatMap((endpoint) => sidecarPodOf(read, namespace, endpoint)?.spec.explicit ?? []);
    if (sidecars.length === 0 && read.get(interceptsCell, namespace)) return null;
    const ports = portsWith('TCP', find(read, 'Service', namespace, name)?.object?.spec.ports ?? []);
    const messages: string[] = [];
    if (new Set(ports.map(({ port, targetPort = port }) => targetPort)).size > 1) {
      messages.push(
        `Service ${key} has the ports ${ports.map(({ port }) => port).join(', ')}, but its sidecars send all calls to one port; move the others to a second Service, or ${intercept}`,
      );
    }
    if (sidecars.some(({ isUsed }) => !isUsed)) {
      messages.push(
        `nothing in the Pods of ${name} sends their calls to the sidecar; set the annotation ${annotationPrefix}http-proxy, to "false" if the application does that itself, or ${intercept}`,
      );
    }
    return messages;
  },
};

/** Warns of a gateway route that bypasses the sidecars of a strict service. It supplies no endpoints. */
export const warnOfDirectRoute: DiscoveryLookup = (read, _use, service, { object, path }) => {
  if (service === null) return null;
  const [namespace = '', name = ''] = service.split('/');
  if (read.get(attachments, `Service/${namespace}/${name}`) === null) return null;
  if (meshService(read, namespace, name)?.mode !== 'strict') return null;
  if (read.get(bypassesCell, `${namespace}/${name}`) === null) return null;
  const message = `Service ${namespace}/${name} is strict in its ServiceMesh, but this route calls it past its sidecars; use \`meshService\` or the Ingress annotation \`mesh\`, or ${intercept}`;
  return {
    endpoints: null,
    found: [diagnostic('MeshBypassed', object, `${path}.service`, about(`Service/${namespace}/${name}`, message))],
  };
};
