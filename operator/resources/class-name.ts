// The class of an object, which selects its gateway. Several gateways can share a cluster, and each ignores the objects
// of the others. The class is read even if the object has errors.

import type { ResourceKind, ReadOptions } from './kind.ts';
import type { RawObject } from './object.ts';

export const defaultClassName = 'easegress';

/** An invalid value counts as the default class, so that its gateway reports the error. */
export function classNameOf(spec: Readonly<Record<string, unknown>>): string {
  const { className } = spec;
  return typeof className === 'string' && className !== '' ? className : defaultClassName;
}

export function hasClass(kind: ResourceKind | undefined): boolean {
  return kind !== undefined && 'className' in kind.schema.shape;
}

/** Whether the object has the class that this gateway serves. True for kinds without a class. */
export function isOurs(object: Pick<RawObject, 'kind' | 'spec' | 'annotations'>, options: ReadOptions): boolean {
  const kind = options.kinds.get(object.kind);
  if (kind?.isOurs !== undefined) return kind.isOurs(object, options);
  return !hasClass(kind) || classNameOf(object.spec) === (options.className ?? defaultClassName);
}

/** Whether the name of a class suggests that its routes must stay off a public address. */
export function seemsInternal(className: unknown): boolean {
  return typeof className === 'string' && /internal|private|intranet|separate|vpn|tailscale|[-r]ilb\b/i.test(className);
}

/** Follows the advice to move an object from `className` to this gateway's class. */
export function exposureCaveat(className: unknown): string {
  return seemsInternal(className)
    ? ", but only if this gateway's address is as private as that of the present class"
    : '';
}
