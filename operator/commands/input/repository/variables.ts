// Variables that Flux, envsubst, kustomize or a template fills in before a manifest is applied. A field that is invalid
// while it has one is undecided. Valid fields are not touched, because `${name}` also occurs in rewrites and in code.

import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { parsePath } from '#operator/resources/validation/finding.ts';
import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { memberOf } from '#proxy/common/primitives/mapping.ts';

/** `${A}`, `${a:=default}`, `$(A)`, `$NAME`, `{{ a }}`, and `<path:…>` of argocd-vault-plugin. */
const variable =
  /\$\{[a-zA-Z_]\w*(?:[:=/#%,^-][^}\n]{0,200})?\}|\$\([a-zA-Z_][\w.-]*\)|\$[A-Z][A-Z\d_]{2,}\b|<path:[^>\n]{1,200}>/g;
const template = /\{\{[^}\n]{1,200}\}\}/;

export function withoutVariables(text: string): string {
  return text.replaceAll(variable, 'x');
}

/** Whether a string, or any string in a list, contains a variable. */
export function hasVariable(value: unknown): boolean {
  return [value].flat().some((text) => typeof text === 'string' && withoutVariables(text) !== text);
}

export function variablesOf({ spec, annotations }: RawObject): string[] {
  return JSON.stringify([spec, annotations]).match(variable) ?? [];
}

/**
 * Turns errors that variables cause into warnings, including the errors of objects that refer to an affected object.
 */
export function withUndecided<F extends Diagnostic>(findings: readonly F[], objects: readonly RawObject[]): F[] {
  const byKey = new Map(objects.map((object) => [keyOf(object), object]));
  const causes = findings.filter((one) => one.severity === 'error' && isOfVariable(one, byKey.get(keyOf(one.object))));
  // The finding of a reference quotes the first error of its target, which may be a reference too.
  const quotesCause = ({ facts: { cause } = {} }: Diagnostic): boolean =>
    cause !== undefined &&
    (causes.some(({ path, message }) => path === cause.path && message === cause.message) || quotesCause(cause));
  return findings.map((one) => {
    const isEffect = one.severity === 'error' && quotesCause(one);
    if (!isEffect && !causes.includes(one)) return one;
    const effect =
      one.code === 'PlaceholderCredential' ? 'its routes close unless that is filled in' : 'it cannot be checked';
    const message = `${isEffect ? 'the object that it names' : 'it'} has a variable, so ${effect}; substitute the variables first, as \`flux envsubst\` does`;
    return { ...one, severity: 'warning', code: 'UnexpandedVariable', message, facts: undefined };
  });
}

function isOfVariable({ code, path, message }: Diagnostic, object: RawObject | undefined): boolean {
  // Variables are never substituted in objects that come from a cluster, or that are written in Easegress's own format.
  if (object === undefined || object.imported || object.location === '') return false;
  // The variable may also be in a Secret of the same repository.
  if (code === 'PlaceholderCredential') return true;
  // These concern the name of a field or annotation, whatever its value.
  if (/^Unknown|Protection|Snippet/.test(code)) return false;
  const { spec, annotations } = object;
  const value = parsePath(path).reduce<unknown>(memberOf, { ...spec, spec, metadata: { annotations } });
  // A finding about a whole mapping is only excused by a variable that it quotes, since its other fields can be checked.
  if (typeof value === 'object' && !Array.isArray(value))
    return variablesOf(object).some((text) => message.includes(text));
  // Filters have templates of their own, and code has its own `${…}`.
  if (/^spec\.source|[tT]emplate$/.test(path)) return false;
  return (
    hasVariable(value) || (typeof value === 'string' && !/Pipeline|Filter/.test(object.kind) && template.test(value))
  );
}
