// Tells a damaged manifest from a file of another program. It only sees documents that yield no object.
// A damaged manifest is an error, whereas another program's file may be skipped.

import { statedKinds } from '#operator/resources/documents.ts';
import { ownGroup } from '#operator/resources/index.ts';
import type { Kinds } from '#operator/resources/kind.ts';
import { isMapping, textOf } from '#proxy/common/primitives/mapping.ts';
import { nearest } from '#proxy/common/primitives/text/nearest.ts';

export function resemblesManifest(value: unknown, kinds: Kinds): boolean {
  if (Array.isArray(value)) return value.some((item) => resemblesManifest(item, kinds));
  // Without a space after each colon, a whole manifest is one string.
  if (!isMapping(value)) return resemblesManifestText(textOf(value), kinds);
  const fields = new Map(Object.entries(value).map(([name, member]) => [name.toLowerCase(), member]));
  const [kind, apiVersion] = [textOf(fields.get('kind')), textOf(fields.get('apiversion'))];
  if (/easegress|megaease/i.test(apiVersion)) return true;
  if (kind === 'List') return !fields.has('items') || resemblesManifest(fields.get('items'), kinds);
  const group = apiVersion.includes('/') ? apiVersion.slice(0, apiVersion.indexOf('/')) : '';
  // Tekton has a Pipeline, and Istio a Gateway.
  const groups = kinds.all.flatMap((each) => (each.foreign ? [] : each.group));
  if (group.includes('.') && !groups.includes(group) && nearest(group, groups) === null) return false;
  if (kind !== '') {
    if (isKnownKind(kind.replace(/List$/, ''), kinds)) return true;
    // Easegress's form. The values of a chart may have a name and the kind of their workload too.
    return apiVersion === '' && fields.has('name') && /^[A-Z]/.test(kind) && !/Deployment|Set$|Job$/.test(kind);
  }
  if (fields.has('spec') && fields.size === 1) return true;
  if (fields.has('metadata')) return fields.has('spec') || apiVersion !== '';
  const hasOwnFields = Array.isArray(fields.get('filters')) || (fields.has('port') && fields.has('rules'));
  const namesOwnKind = [...fields.values()].some((member) => kinds.get(textOf(member))?.group === ownGroup);
  return fields.has('name') && (hasOwnFields || namesOwnKind);
}

/** For text that is not valid YAML. */
export function resemblesManifestText(text: string, kinds: Kinds): boolean {
  const stated = Array.from(text.matchAll(/(?<![\w-])kind["']?\s*[:=\s]\s*["']?([A-Z]\w+)/g), ([, kind = '']) => kind);
  return text.includes(ownGroup) || stated.some((kind) => isKnownKind(kind, kinds));
}

function isKnownKind(kind: string, kinds: Kinds): boolean {
  const known = [...statedKinds(kinds), 'GRPCServer'];
  return known.includes(kind) || nearest(kind, known) !== null;
}
