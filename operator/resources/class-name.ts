// The class of an object, which selects its gateway. Several gateways can share a cluster, and each ignores the objects
// of the others. The class is read even if the object has errors.

export const defaultClassName = 'easegress';

/** An invalid value counts as the default class, so that its gateway reports the error. */
export function classNameOf(spec: Readonly<Record<string, unknown>>): string {
  const { className } = spec;
  return typeof className === 'string' && className !== '' ? className : defaultClassName;
}

const kindsWithClass = new Set(['HTTPServer', 'FunctionSpec', 'ServiceRegistry', 'ServiceMesh', 'MQTTProxy']);

export function hasClass(kind: string): boolean {
  return kindsWithClass.has(kind);
}

/** True for kinds without a class. */
export function isOfClass(
  { kind, spec }: { readonly kind: string; readonly spec: Readonly<Record<string, unknown>> },
  className: string,
): boolean {
  return !hasClass(kind) || classNameOf(spec) === className;
}
