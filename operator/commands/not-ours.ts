// Explains which cluster objects are left to another gateway, and why, so that a misspelt class is easy to spot.
// Compile has no findings for them, since they may be correct.

import type { CompilerOptions } from '#operator/compile/compile.ts';
import { ingressOfFiles } from '#operator/compile/ingress/options.ts';
import { classNameOf, defaultClassName, hasClass } from '#operator/resources/class-name.ts';
import { legacyClassAnnotation } from '#operator/resources/ingress/annotations.ts';
import { defaultClassAnnotation } from '#operator/resources/ingress/class.ts';
import { knativeClassAnnotation, knativeClassOf } from '#operator/resources/knative-ingress.ts';
import { hasNginxClass } from '#operator/resources/ingress/nginx-class.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { whyNotOurGatewayApi } from './gateway-api-owners.ts';

/** Text to follow the object's name; null if the object is ours, or belongs to no gateway and has a finding. */
export type WhyNotOurs = (object: RawObject) => string | null;

export function whyNotOurs(objects: readonly RawObject[], options: CompilerOptions): WhyNotOurs {
  const { className: served = defaultClassName, ingress = ingressOfFiles } = options;
  const classes = new Map(objects.filter(({ kind }) => kind === 'IngressClass').map((one) => [one.name, one]));
  const standard = defaultOf([...classes.values()]);
  const right = `set \`ingressClassName: ${ingress.className}\` to have it served here`;
  const ofAnother = ({ name, spec }: RawObject): string | null => {
    const { controller } = spec;
    return controller === ingress.controller
      ? null
      : `IngressClass ${name} belongs to the controller ${quoted(controller)}`;
  };

  const ofIngress = ({ spec, annotations }: RawObject): string | null => {
    const { ingressClassName: named } = spec;
    const legacy = annotations[legacyClassAnnotation];
    if (typeof named === 'string' && named !== '') {
      const stated = classes.get(named);
      // Where classes cannot be read their names decide; elsewhere one that is missing has a finding.
      const byName = ingress.classByName && !ingress.classless && named !== ingress.className;
      const reason =
        stated === undefined ? (byName ? `\`ingressClassName\` is ${quoted(named)}` : null) : ofAnother(stated);
      const both = legacy === undefined ? '' : ` and takes precedence over the annotation ${legacyClassAnnotation}`;
      return reason === null ? null : `${reason}${both}; ${right}`;
    }
    if (legacy !== undefined) {
      if (legacy === ingress.className) return null;
      return `the annotation ${legacyClassAnnotation} says ${quoted(legacy)}; ${right}`;
    }
    if (standard !== null) {
      const reason = ofAnother(standard);
      return reason === null ? null : `it names no class, and the default ${reason}; ${right}`;
    }
    return ingress.classless ? null : `it names no class, and no IngressClass is the default one; ${right}`;
  };

  const ofGatewayApi = whyNotOurGatewayApi(objects, ingress);

  return (object) => {
    if (hasNginxClass(object, ingress.nginx)) return null;
    if (object.kind === 'Ingress') return ofIngress(object);
    if (object.kind === 'KnativeIngress') return ofKnative(object, ingress.knativeClass);
    if (!hasClass(object.kind)) return ofGatewayApi(object);
    const className = classNameOf(object.spec);
    return className === served
      ? null
      : `\`className\` is ${quoted(className)}; set \`className: ${served}\` to have it served here`;
  };
}

/** Of several the newest, then the first by name (compile/ingress/class.ts). */
function defaultOf(classes: readonly RawObject[]): RawObject | null {
  const marked = classes.filter(({ annotations }) => annotations[defaultClassAnnotation] === 'true');
  return marked.toSorted((a, b) => (a.createdAt < b.createdAt ? 1 : a.createdAt > b.createdAt ? -1 : 0))[0] ?? null;
}

function ofKnative({ annotations }: RawObject, served: string | null): string | null {
  if (served === null) return 'Knative Ingresses are not read; set `knative.enabled: true` in the values of the chart';
  const stated = knativeClassOf(annotations);
  if (stated === served) return null;
  const reason = stated === '' ? 'it has no class' : `its class is ${quoted(stated)}`;
  return `${reason}; set the annotation ${knativeClassAnnotation} to ${served} to have it served here`;
}

function quoted(value: unknown): string {
  return JSON.stringify(value).slice(0, 80);
}
