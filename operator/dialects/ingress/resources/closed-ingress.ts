// The replacements for an Ingress that triggers a bug in compile. Their paths have no backend, so they answer 503.

import { mappingsIn, memberOf, pick } from '#proxy/common/primitives/mapping.ts';
import type { ClosedForm } from '#operator/resources/kind.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { legacyClassAnnotation } from './annotations.ts';

/** Annotations that decide which requests the Ingress gets, or that protect the other Ingresses of its hosts. */
const placing = /\/(?:canary|use-regex|rewrite-target|server-alias|server-snippet|auth-tls-.+)$/;

/**
 * Returns two replacements, which the compiler tries in order. The first closes the paths of the Ingress. One of those paths
 * may itself trigger the bug, so the second only has the path `/` for each host.
 */
export function closedIngress({ spec, annotations }: RawObject): ClosedForm[] {
  const rules = mappingsIn(spec['rules']);
  const common = {
    ...pick(spec, 'ingressClassName'),
    ...(spec['defaultBackend'] !== undefined && { defaultBackend: {} }),
  };
  const annotationsOf = (isKept: (name: string) => boolean) =>
    Object.fromEntries(Object.entries(annotations).filter(([name]) => name === legacyClassAnnotation || isKept(name)));
  const ownPaths = rules.map((rule) => ({
    ...pick(rule, 'host'),
    http: { paths: mappingsIn(memberOf(rule['http'], 'paths')).map((path) => pick(path, 'path', 'pathType')) },
  }));
  const allPaths = rules.map((rule) => ({
    ...pick(rule, 'host'),
    http: { paths: [{ path: '/', pathType: 'Prefix' }] },
  }));
  return [
    {
      spec: { ...common, ...pick(spec, 'tls'), rules: ownPaths },
      annotations: annotationsOf((name) => placing.test(name)),
    },
    { spec: { ...common, rules: allPaths }, annotations: annotationsOf((name) => name.endsWith('/canary')) },
  ];
}
