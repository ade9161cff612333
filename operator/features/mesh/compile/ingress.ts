// Mesh ingress: a path of an HTTPServer or Ingress leads to a service of the mesh. The gateway's proxies then use the same
// pipeline as the sidecars of its callers. Only objects in the namespace of the service can do this, which is why every
// sidecar admits the gateway.

import { diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import type { PathBackend } from '#operator/compile/hooks.ts';
import type { Place } from '#operator/compile/engine/inputs.ts';
import { hasErrors } from '#operator/compile/tenancy/references.ts';
import { meshService } from './claims.ts';
import { meshPipeline, targetCell } from './target.ts';

export function meshBackend(read: Reader, name: string, { object, path }: Place): PathBackend {
  const { namespace } = object;
  const pipeline = name.includes('/') ? null : meshPipeline(read, namespace, name);
  if (pipeline !== null) return { pipeline, diagnostics: [] };
  const holder = meshService(read, namespace, name)?.source.origin.name;
  const fault =
    holder === undefined
      ? `no ServiceMesh in namespace ${namespace} has the service ${name}; add it or correct the name, and in a cluster set the chart's \`mesh.enabled\``
      : hasErrors(
          `the service ${name} of ServiceMesh ${namespace}/${holder}`,
          read.get(targetCell, `${namespace}/${name}`).findings.map((one) => ({ ...one, path: '' })),
        );
  return { pipeline, diagnostics: [diagnostic('MeshBackendNotServed', object, path, fault)] };
}
