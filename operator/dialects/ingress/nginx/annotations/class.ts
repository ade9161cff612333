// Recognises Ingresses with the ingress-nginx class without parsing them.

import { isNginxClass, type NginxOptions } from './options.ts';
import { legacyClassAnnotation } from '#operator/dialects/ingress/resources/annotations.ts';
import type { RawObject } from '#operator/resources/object.ts';

/** The class in the field, else in the deprecated annotation. */
export function ingressClassNameOf({ spec, annotations }: RawObject): string | null {
  const named = spec['ingressClassName'];
  return typeof named === 'string' && named !== '' ? named : (annotations[legacyClassAnnotation] ?? null);
}

export function hasNginxClass(object: RawObject, options: NginxOptions | undefined): boolean {
  return object.kind === 'Ingress' && options !== undefined && isNginxClass(options, ingressClassNameOf(object));
}
