// What routes cannot express. An obstacle keeps the whole Ingress from being converted, because a route without it could let in
// requests that the Ingress refuses, or break the application. A difference is only reported.

import { anyHost, hostsOfIngress } from '#operator/dialects/ingress/compile/claims.ts';
import type { Translation } from '#operator/dialects/ingress/nginx/annotations/translate.ts';
import type { IngressSettings } from '#operator/dialects/ingress/resources/annotations.ts';
import type { ReadIngress, Survey } from './survey.ts';
import { ingressClassNameOf } from '#operator/dialects/ingress/nginx/annotations/class.ts';
import { targetsOf } from '#operator/resources/pipeline/read-pipeline.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';

/** What happens to a setting of an Ingress in the conversion. `carried` means that the converted objects have the same setting. */
type Loss = 'carried' | { readonly obstacle: string } | { readonly difference: string };

/** The type requires every setting, so adding an annotation causes a type error until it has an entry here. */
const losses: { readonly [Name in keyof IngressSettings]-?: Loss } = {
  rewriteTarget: 'carried',
  loadBalance: 'carried',
  headerHashKey: 'carried',
  serverMaxBodySize: 'carried',
  timeout: 'carried',
  sslRedirect: 'carried',
  mesh: { obstacle: 'a route of a Gateway cannot call services through the mesh' },
  accessLog: { difference: 'routes have no settings for the access log; those of the proxies apply' },
};

function lossesOf(settings: IngressSettings): Exclude<Loss, 'carried'>[] {
  const configured = new Map<string, unknown>(Object.entries(settings));
  return Object.entries(losses).flatMap(([name, loss]) =>
    loss === 'carried' || (configured.get(name) ?? false) === false ? [] : loss,
  );
}

export function obstaclesOf(ingress: ReadIngress, survey: Survey): string[] {
  const { spec, diagnostics } = ingress;
  const errors = diagnostics.filter(({ severity }) => severity === 'error');
  if (errors.length > 0) return errors.map(({ path, message }) => `${path}: ${message}`);
  if (spec.closed) return ['it answers 503; `easegress validate` says why'];
  if (spec.canaryRules !== null) return [];
  const hosts = [...hostsOfIngress(spec)];
  if (hosts.some(([, { challenges }]) => challenges.length > 0)) {
    return ['it answers an ACME challenge; cert-manager writes such routes itself with its solver `gatewayHTTPRoute`'];
  }
  return [
    ...lossesOf(spec.settings).flatMap((loss) => ('obstacle' in loss ? loss.obstacle : [])),
    ...(spec.nginx === null ? [] : nginxObstacles(spec.nginx)),
    ...hosts.flatMap(([name]) => hostObstacles(ingress, name, survey)),
  ];
}

/** The GlobalFilters of the Ingress's class that would not cover its routes. `gateway` is the value of `--gateway`. */
export function lostGlobalFilters({ raw }: ReadIngress, { globalFilters }: Survey, gateway: string): string[] {
  const className = ingressClassNameOf(raw);
  const parent = gateway.includes('/') ? gateway : `${raw.namespace}/${gateway}`;
  return globalFilters.flatMap(({ namespace, name, spec }) => {
    const targets = targetsOf(spec);
    const covers = targets.some((one) => one.kind === 'IngressClass' && one.name === (className ?? one.name));
    const stays = targets.some(
      (one) => one.kind === 'Gateway' && `${namespace}/${one.name}` === parent && one.sectionName === undefined,
    );
    return covers && !stays
      ? `its routes would lose GlobalFilter ${namespace}/${name}; let that also target a Gateway, and name it in --gateway`
      : [];
  });
}

function nginxObstacles({ route, needsObjects }: Translation): string[] {
  return [
    needsObjects && 'its annotations read a Secret or ConfigMap; write a Pipeline that refers to it with `valueFrom`',
    route.snippets !== null && 'it has snippets; write a Pipeline for what they do',
    route.passthrough !== 'never' && 'an HTTPRoute cannot pass TLS through; write a TLSRoute',
    route.aliases.length > 0 && '`server-alias` applies to all Ingresses of a host; list the names as hosts instead',
    route.defaultBackend !== '' && 'the annotation `default-backend` has no counterpart; write a Pipeline for it',
  ].filter((text) => text !== false);
}

function hostObstacles(ingress: ReadIngress, name: string, survey: Survey): string[] {
  const title = name === anyHost ? 'any host' : name;
  const { members, canaries } = survey.host(name);
  const found = members.flatMap(({ raw, spec }) =>
    (spec.nginx?.route.hostSettings ?? []).map(
      ({ keys: [key] }) =>
        `\`${key}\` of Ingress ${raw.namespace}/${raw.name} applies to all of ${title}, which no route can do`,
    ),
  );
  const canary = canaries.find(
    (other) => other.raw.namespace === ingress.raw.namespace && obstaclesOf(other, survey).length > 0,
  );
  if (canary !== undefined) {
    found.push(`Ingress ${canary.raw.name} is a canary for ${title}, and has errors; correct them`);
  }
  const passes = (wanted: object): boolean => ingress.spec.filters?.some((one) => sameValue(one, wanted)) === true;
  for (const { raw, spec } of canaries) {
    if (raw.namespace === ingress.raw.namespace && spec.filters?.every(passes) === false)
      found.push(`Ingress ${raw.name} is a canary for ${title}, and has further filters; give both the same`);
  }
  return found;
}

export function differencesOf({ spec, diagnostics }: ReadIngress): string[] {
  const route = spec.nginx?.route;
  const wildcards = [...hostsOfIngress(spec).keys()].filter((host) => host.startsWith('*.'));
  return [
    ...diagnostics.filter(({ severity }) => severity === 'warning').map(({ path, message }) => `${path}: ${message}`),
    ...wildcards.map((host) => `${host} matches one label in an Ingress, but any number of labels in a route`),
    ...lossesOf(spec.settings).flatMap((loss) => ('difference' in loss ? loss.difference : [])),
    route?.tracing !== undefined && 'routes have no settings for tracing; those of the proxies apply',
    route !== undefined &&
      route.maxBodySize > 0 &&
      `request bodies are no longer limited to ${route.maxBodySize} bytes`,
    spec.issued &&
      'cert-manager deletes its Certificate with the Ingress; let it watch Gateways, or write the Certificate',
  ].filter((text) => text !== false);
}
