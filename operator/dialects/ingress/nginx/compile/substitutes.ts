// What proxies before protocol 1.12 get for an Ingress with annotations of ingress-nginx. They cannot apply these and would
// reject the whole host, and every rollback starts such proxies while this operator still runs. So they serve the Ingress as
// their own release does: as a plain one, or with 503 if it restricts access.

import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { nginxPrefix } from '../annotations/catalogue.ts';
import { restricts } from '../annotations/route.ts';
import type { Translation } from '../annotations/translate.ts';
import { foreignAnnotations } from '#operator/dialects/ingress/resources/foreign-annotations.ts';
import type { CompiledUnit } from '#operator/compile/result.ts';

/** Whether the paths must not be served without their annotations. The nginx class has additional settings. */
export function needsAnnotations({ route, closed, configured, isNginxClass }: Translation): boolean {
  if (closed || isNginxClass || route.snippets !== null || restricts(route)) return true;
  if (route.hostSettings.some(({ protects }) => protects)) return true;
  const annotations = Object.entries(configured).map(([key, value]) => [nginxPrefix + key, value] as const);
  return foreignAnnotations(Object.fromEntries(annotations)).protecting.length > 0;
}

export function withSubstitute(made: CompiledUnit, substitute: CompiledUnit['unit']['content']): CompiledUnit {
  return sameValue(made.unit.content, substitute) ? made : { ...made, substitute };
}

export function withPlainOwner(made: CompiledUnit): CompiledUnit {
  if (made.unit.kind !== 'owner') return made;
  const { normalizesPaths: _paths, tls: _tls, ...plain } = made.unit.content;
  return withSubstitute(made, plain);
}

const plainFlow = [{ filter: 'proxy', alias: '', namespace: 'DEFAULT', jumpIf: {} }];

/** For a pipeline or one of its upstreams. `portHasTls`: the Service port itself requires TLS. */
export function withPlainBackend(made: CompiledUnit, portHasTls: boolean): CompiledUnit {
  const { unit } = made;
  if (unit.kind === 'upstream') {
    const { endpointScheme, ...plain } = unit.content;
    // Requests that are meant to be encrypted are never sent in cleartext.
    return endpointScheme === 'http' || portHasTls ? withSubstitute(made, plain) : made;
  }
  if (unit.kind !== 'pipeline' || unit.content.filters.length === 1) return made;
  const filters = unit.content.filters.filter(({ name }) => name === 'proxy');
  return filters.length === 0 ? made : withSubstitute(made, { ...unit.content, filters, flow: plainFlow });
}
