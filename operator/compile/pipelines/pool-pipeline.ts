// The pipeline that is generated for the `backendPool` of an HTTPServer's path.

import { generatedPrefix, poolPipelineName, unitName } from '#proxy/common/contract/units/names.ts';
import { backendPoolFilter, type Pool } from '#proxy/filters/schemas.ts';
import type { FilterEntry } from '#operator/resources/pipeline/pipeline.ts';
import type { Source } from '../engine/emit.ts';
import type { Reader } from '../engine/graph.ts';
import { compilePipeline, pipelineOf, type PipelineOutput, poolFilter, titleOf } from './pipelines.ts';

/** The pipeline of the `backendPool` at `path`. `place`: `<ruleIndex>-<pathIndex>`. */
export function poolPipeline(
  read: Reader,
  pool: Pool,
  from: {
    readonly source: Source;
    readonly imported: boolean;
    readonly place: string;
    readonly identity: string;
    readonly path: string;
  },
): PipelineOutput & { readonly name: string } {
  const { namespace, name: server } = from.source.origin;
  const name = poolPipelineName(server, from.place);
  const entry: FilterEntry = {
    name: poolFilter.name,
    kind: poolFilter.kind,
    filterRef: null,
    spec: backendPoolFilter.spec.parse({ pools: [pool] }),
  };
  const compiled = compilePipeline(read, {
    spec: pipelineOf(entry),
    key: `${namespace}/${name}`,
    identity: `${namespace}/${generatedPrefix}${server}/${from.identity}`,
    title: titleOf(namespace, name),
    source: from.source,
    imported: from.imported,
    path: from.path,
  });
  // Findings refer to the pool of the generated filter; convert their paths to `backendPool`.
  const inside = `${from.path}.filters[0].pools[0]`;
  const diagnostics = compiled.diagnostics.map((found) =>
    found.path.startsWith(inside) ? { ...found, path: `${from.path}${found.path.slice(inside.length)}` } : found,
  );
  return { ...compiled, diagnostics, name: unitName('pipeline', namespace, name) };
}
