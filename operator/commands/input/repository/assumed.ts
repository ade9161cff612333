// A route may refer to a Service that a chart creates, or to a Secret that is encrypted. Such objects are assumed to
// exist, but only if something that was skipped could define them, so that a misspelt name stays an error elsewhere.

import { ownGroup } from '#operator/resources/index.ts';
import { keyOf, type ObjectKey, parseKey } from '#operator/resources/object.ts';
import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { someOf } from '#proxy/common/primitives/text/wording.ts';
import { placeholdersFor } from '../placeholders.ts';
import type { Input } from '../read-input.ts';
import type { Skipped } from './skipped.ts';

/** Adds placeholders for the Services, Secrets and ConfigMaps without which routes would answer 503. */
export function withAssumedObjects(input: Input): Input {
  const { objects, skipped = [] } = input;
  if (skipped.length === 0) return input;
  const assumed = placeholdersFor(objects, input.compiler).filter(mayExistIn(input));
  return { ...input, objects: [...objects, ...assumed], assumed };
}

/** Removes the findings about missing objects that a skipped file may define, and returns those objects as `assumed`. */
export function withoutAssumed<F extends Diagnostic>(findings: readonly F[], input: Input) {
  const mayExist = mayExistIn(input);
  const assumed = new Map<string, ObjectKey>(input.assumed?.map((object) => [keyOf(object), object]));
  const left = findings.filter(({ facts }) => {
    if (facts?.isMissing !== true || facts.related === undefined) return true;
    const missing = parseKey(facts.related);
    // A class has no namespace. It is never assumed, because it decides which controller serves a route.
    if (missing.namespace === '' || !mayExist(missing)) return true;
    assumed.set(facts.related, missing);
    return false;
  });
  return { findings: left.filter((one) => !lacksItsCause(one, left)), assumed: [...assumed.values()] };
}

/** Whether a listener's error only refers to findings about missing CAs, all of which have been removed. */
function lacksItsCause({ facts, object }: Diagnostic, findings: readonly Diagnostic[]): boolean {
  const field = facts?.causePath;
  if (field === undefined) return false;
  const isOfGateway = (other: ObjectKey): boolean => object.kind !== 'Gateway' || keyOf(other) === keyOf(object);
  return !findings.some((other) => other.path.startsWith(field) && isOfGateway(other.object));
}

export function assumedNotes(assumed: readonly ObjectKey[] = []): string[] {
  const parents = assumed.filter(({ kind }) => kind === 'Gateway' || kind === 'ListenerSet').map(keyOf);
  return [
    ...(assumed.length === 0 ? [] : [`assuming that these exist: ${someOf(assumed.map(keyOf), 5).join(', ')}`]),
    ...(parents.length === 0
      ? []
      : [`the routes of ${someOf(parents, 3).join(', ')} are not checked against their listeners and backends`]),
  ];
}

function mayExistIn({ objects, skipped = [], stored = [], compiler }: Input): (object: ObjectKey) => boolean {
  // With a cluster, we know which objects exist and need to assume none.
  if (stored.length > 0) return () => false;
  const isOpaque = skipped.some(mayDefineAnything);
  const setsNamespaces = skipped.some(({ reason }) => reason === 'kustomization');
  const mentions = (text: string): boolean => skipped.some(({ content }) => content.includes(text));
  return ({ kind, name }) => {
    if (setsNamespaces && objects.some((other) => other.kind === kind && other.name === name)) return true;
    // Charts of other programs do not create our kinds.
    if (compiler.kinds.get(kind)?.group === ownGroup)
      return skipped.some(({ content }) => content.includes(ownGroup) && content.includes(kind));
    // For a Service or Gateway, a mention of its name proves nothing: a Deployment usually has the same name.
    return isOpaque || ((kind === 'Secret' || kind === 'ConfigMap') && mentions(JSON.stringify(name)));
  };
}

function mayDefineAnything({ reason, content }: Skipped): boolean {
  if (reason === 'kustomization')
    return /"(?:helmCharts"|name(?:Prefix|Suffix)"|https?:|github\.com|\.\.\/)/.test(content);
  // git-crypt hides the names too.
  if (reason === 'encrypted') return !content.startsWith('{');
  return reason === 'chart' || reason === 'release' || reason === 'template';
}
