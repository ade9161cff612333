// A route may refer to a Service that a chart creates, or to a Secret that is encrypted. Such objects are assumed to
// exist, but only if something that was skipped could define them, so that a misspelt name stays an error elsewhere.

import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { someOf } from '#proxy/common/primitives/text/wording.ts';
import { placeholdersFor } from '../placeholders.ts';
import type { Input } from '../read-input.ts';
import type { Skipped } from './skipped.ts';

export function withAssumedObjects(input: Input): Input {
  const { objects, skipped = [], stored = [] } = input;
  // With a cluster, we know which objects exist and need to assume none.
  if (skipped.length === 0 || stored.length > 0) return input;
  const isOpaque = skipped.some(mayDefineAnything);
  const setsNamespaces = skipped.some(({ reason }) => reason === 'kustomization');
  const mayExist = ({ kind, name }: RawObject): boolean =>
    (setsNamespaces && objects.some((other) => other.kind === kind && other.name === name)) ||
    // For a Service, a mention of its name proves nothing: its Deployment usually has the same name.
    (kind !== 'Service' && skipped.some(({ content }) => content.includes(JSON.stringify(name))));
  const assumed = placeholdersFor(objects, input.compiler).filter((object) => isOpaque || mayExist(object));
  return { ...input, objects: [...objects, ...assumed], assumed };
}

export function assumedNotes(assumed: readonly RawObject[] = []): string[] {
  return assumed.length === 0 ? [] : [`assuming that these exist: ${someOf(assumed.map(keyOf), 5).join(', ')}`];
}

function mayDefineAnything({ reason, content }: Skipped): boolean {
  if (reason === 'kustomization')
    return /"(?:helmCharts"|name(?:Prefix|Suffix)"|https?:|github\.com|\.\.\/)/.test(content);
  // git-crypt hides the names too.
  if (reason === 'encrypted') return !content.startsWith('{');
  return reason === 'chart' || reason === 'release' || reason === 'template';
}
