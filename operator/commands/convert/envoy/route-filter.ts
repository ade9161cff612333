// An HTTPRouteFilter becomes a Pipeline, which is the last filter of each rule that uses it. The filter is converted whole
// or not at all, because a fixed response, a rewrite or a match on cookies may keep clients away from a path of the backend.

import { keyOf } from '#operator/resources/object.ts';
import { type Mapping, mappingOf, textOf } from '#proxy/common/primitives/mapping.ts';
import { headerChanges } from './client-traffic.ts';
import { hasOperator, headerVariableOf } from './conditions.ts';
import type { Field } from './field.ts';
import { type Converted, type Part, rewriter, type Scope, type Section } from './sections.ts';

/** The host comes before the path, because Envoy derives it from the original path. */
export const routeFilterSections: readonly Section[] = [
  { path: 'urlRewrite.hostname', protects: true, convert: hostRewrite },
  { path: 'urlRewrite.path', protects: true, convert: pathRewrite },
  { path: 'urlRewrite.appendXForwardedHost', convert: forwardedHost },
  { path: 'directResponse', protects: true, convert: directResponse },
  { path: '', protects: true, convert: () => ({}) },
];

/** Whether the Backends of the filter's rules get their own names in `Host`. Services keep the client's host, as in Envoy. */
export function usesBackendHost({ spec }: Converted): boolean {
  return spec.at('urlRewrite.hostname.type').value === 'Backend';
}

function hostRewrite(field: Field): Part {
  const setHost = (condition: Mapping, value: string): Part => ({
    steps: [rewriter('host', [{ when: [condition], do: [{ requestHeader: { name: 'Host', value } }] }])],
  });
  const type = field.at('type');
  if (type.accept('Header')) {
    const value = headerVariableOf(field.at('header'));
    return setHost({ value }, value);
  }
  // The type Backend needs no step, because it changes the Pipelines of the rule's Backends instead.
  if (type.accept('Backend') || !type.accept('PathRegex')) return {};
  const { regexp, replace } = substitutionOf(field.at('pathRegex'));
  // Envoy only replaces the part that matches, and the rest of the path would stay in the host.
  if (!/^\^.*(?:\$|\.[*+]\)?)$/.test(regexp))
    field.at('pathRegex.pattern').refuse('it must match the whole path, from `^` to `$`');
  return setHost({ value: '$uri', matches: regexp }, replace);
}

function pathRewrite(field: Field): Part {
  if (!field.at('type').accept('ReplaceRegexMatch')) return {};
  const regexpReplace = substitutionOf(field.at('replaceRegexMatch'));
  return { steps: [{ filter: { name: 'path', kind: 'RequestAdaptor', path: { regexpReplace } } }] };
}

/** RE2 writes a group as `\1`. Braces are only added where they are needed, because Flux would substitute `${1}`. */
function substitutionOf(field: Field): { regexp: string; replace: string } {
  const [regexp = '', substitution = ''] = ['pattern', 'substitution'].map((name) => field.at(name).text());
  if (regexp.includes('%') || /[%?#$]|\\(?!\d)/.test(substitution))
    field.refuse('only decoded paths without a query or variables can be rewritten; use a Rewriter');
  return { regexp, replace: substitution.replaceAll(/\\(\d)(?=\w)/g, '$${$1}').replaceAll(/\\(\d)/g, '$$$1') };
}

function forwardedHost(field: Field): Part {
  if (!field.accept(true)) field.skip('backends always get X-Forwarded-Host');
  return {};
}

function directResponse(field: Field, scope: Scope): Part {
  field.accept({});
  const { set, add } = headerChanges(field.at('header'));
  const body = bodyOf(field.at('body'), scope);
  const types = Object.keys({ ...add, ...set }).filter((name) => name.toLowerCase() === 'content-type');
  const contentType = field.at('contentType').text() ?? (body === undefined ? undefined : 'text/plain');
  const headers = { ...(types.length === 0 && { 'Content-Type': contentType }), ...add, ...set };
  const rules = [{ code: field.at('statusCode').number() ?? 200, headers, body }];
  return {
    steps: [{ filter: { name: 'response', kind: 'Mock', rules } }],
    difference:
      typeof body === 'object'
        ? `the body is sent as it is, and a ConfigMap that is not in the input must have the key ${bodyKey}`
        : undefined,
  };
}

function bodyOf(field: Field, { object, objects }: Scope): Mapping | string | undefined {
  field.at('type').accept('Inline', 'ValueRef');
  const [inline, reference] = [field.at('inline').text(), field.at('valueRef')];
  reference.at('group').accept('');
  reference.at('kind').accept('ConfigMap');
  const name = reference.at('name').text();
  const data = mappingOf(objects.find((one) => keyOf(one) === `ConfigMap/${object.namespace}/${name}`)?.spec['data']);
  // If the ConfigMap lacks `response.body`, Envoy Gateway takes its first key.
  const [key = bodyKey] = bodyKey in data ? [] : Object.keys(data);
  if (hasOperator(inline ?? textOf(data[key]))) field.refuse("it has one of Envoy's operators; use a Rewriter");
  return name === undefined ? inline?.replaceAll('%%', '%') : { valueFrom: { configMapKeyRef: { name, key } } };
}

const bodyKey = 'response.body';
