// Reads the filters and pipelines that dialects generate. A value may be invalid, because it comes from a user. The names of
// the fields come from our code, so an unknown one is a bug, which would otherwise be a setting without effect.

import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { filterSchemas, type GeneratedKind } from '#proxy/filters/schemas.ts';
import { formatPath } from '#operator/resources/validation/finding.ts';
import { isUnknownField } from '#operator/resources/validation/inspect.ts';
import { readPipeline } from '#operator/resources/pipeline/read-pipeline.ts';

export function parseGenerated(kind: GeneratedKind, fields: Mapping) {
  const parsed = filterSchemas.get(kind)?.spec.safeParse(fields);
  const unknown = parsed?.error?.issues.find((issue) => issue.code === 'unrecognized_keys');
  if (unknown !== undefined) throw new Error(`a generated ${kind} has the unknown field ${unknown.keys[0]}`);
  return parsed;
}

export function readGeneratedPipeline(fields: Mapping): ReturnType<typeof readPipeline> {
  const reading = readPipeline(fields, []);
  const unknown = reading.findings.find(({ code }) => isUnknownField(code));
  if (unknown !== undefined) throw new Error(`a generated pipeline has the unknown field ${formatPath(unknown.path)}`);
  return reading;
}
