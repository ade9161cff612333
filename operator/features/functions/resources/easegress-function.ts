// Functions of Easegress's FaaSController. Their fields have other names and forms in a FunctionSpec, so messages say what to
// write instead.

import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import type { Finding } from '#operator/resources/validation/finding.ts';

const counterparts: ReadonlyMap<string, string> = new Map([
  ['autoScaleType', 'scale.metric'],
  ['autoScaleValue', 'scale.target'],
  ['minReplica', 'scale.min'],
  ['maxReplica', 'scale.max'],
  ['limitCPU', 'resources.limits.cpu'],
  ['limitMemory', 'resources.limits.memory'],
  ['requestCPU', 'resources.requests.cpu'],
  ['requestMemory', 'resources.requests.memory'],
  ['requestAdaptor', 'route.requestAdaptor'],
]);

/** For a document as the FaaSController's API takes it, which has no `kind`. Null for other documents. */
export function easegressFunctionHint(document: Mapping): string | null {
  const moved = [...counterparts].filter(([field]) => Object.hasOwn(document, field));
  if (typeof document['image'] !== 'string' || moved.length === 0) return null;
  const moves = moved.map(([field, place]) => `\`${field}\` as \`${place}\``).join(', ');
  return `the document is a function of Easegress's FaaSController; write it as a FunctionSpec with \`runtime: knative\` or \`container\`, the same \`image\` and \`port\`, and ${moves}`;
}

/** Replaces the guessed suggestion in a finding about an Easegress function field. */
export function withCounterpart(finding: Finding): Finding {
  const [, field = '', ...below] = finding.path;
  const place = below.length === 0 ? counterparts.get(String(field)) : undefined;
  if (place === undefined) return finding;
  return {
    ...finding,
    message: `\`${field}\` is a field of Easegress's functions and has no effect here; use \`${place}\``,
  };
}
