// Keeps the effect of BackendPolicies on a converted Ingress, or says what differs. In an Ingress, policies override the
// defaults of the dialect. In a Pipeline, every value of a pool wins, and only the policies of the pool's Service apply.
// Policies do not restrict access, so what they lose is a difference and not an obstacle.

import { ingressPrecedence } from '#operator/dialects/ingress/compile/policy-targets.ts';
import { ingressClassNameOf } from '#operator/dialects/ingress/nginx/annotations/class.ts';
import { portNamed, type ServiceReference, spokenOf } from '#operator/compile/tenancy/references.ts';
import type { SettingName } from '#operator/resources/backend-policy.ts';
import { type Mapping, mappingOf } from '#proxy/common/primitives/mapping.ts';
import type { ReadIngress, ReadPolicy, Survey } from './survey.ts';

/** The BackendPolicies of the Service of one backend. */
export class ServicePolicies {
  private readonly ingress: ReadIngress;
  private readonly survey: Survey;
  /** The strongest first, as the compiler ranks them: those of the port before those of the Service, and then by name. */
  private readonly policies: readonly ReadPolicy[];

  constructor(ingress: ReadIngress, service: ServiceReference, survey: Survey) {
    this.ingress = ingress;
    this.survey = survey;
    const portName = this.portOf(service)?.name ?? service.port;
    this.policies = [portName, undefined].flatMap((section) =>
      survey.backendPolicies.filter(
        ({ namespace, targets }) =>
          namespace === ingress.raw.namespace &&
          targets.some(
            ({ kind, name, sectionName }) => kind === 'Service' && name === service.name && sectionName === section,
          ),
      ),
    );
  }

  /** The policies that contribute to a setting, the strongest first. */
  setting(name: SettingName): ReadPolicy[] {
    const last = this.policies.findIndex(({ unset }) => unset.includes(name));
    return this.policies.slice(0, last === -1 ? undefined : last + 1).filter(({ settings }) => name in settings);
  }

  /** The changes that give the policies the same effect on a written pool as on the Ingress. Undefined removes a field. */
  poolChanges(): Mapping {
    const route = this.ingress.spec.nginx?.route;
    const { defaults, ignored } = this.precedence;
    const isSet = (name: SettingName): boolean => this.setting(name).length > 0;
    // The pool's `failureCodes` stay, because the retries of its annotations need them.
    const overridden = defaults.filter((name) => name !== 'failureCodes' && isSet(name));
    return {
      ...Object.fromEntries(overridden.map((name) => [name, undefined])),
      ...(ignored.includes('bufferRequests') &&
        isSet('bufferRequests') && { bufferRequests: route?.pool.bufferRequests ?? false }),
    };
  }

  /** `isSplit`: several routes or Pipelines now have the backend. */
  differences({ isPipeline, isSplit }: { readonly isPipeline: boolean; readonly isSplit: boolean }): string[] {
    const about = (names: readonly SettingName[], text: string, applies = (_value: Mapping) => true): string[] =>
      names.flatMap((name) =>
        this.setting(name)
          .filter(({ settings }) => applies(mappingOf(settings[name])))
          .map(({ title }) => `\`${name}\` of ${title} ${text}`),
      );
    const retried = this.ingress.spec.nginx?.route.pool.failureCodes;
    // Type-safe because the policy is valid.
    const serviceOf = (standby: Mapping) => standby['service'] as ServiceReference;
    const hasTls = (standby: Mapping): boolean => {
      const port = this.portOf(serviceOf(standby));
      return port !== undefined && spokenOf(port).scheme === 'https';
    };
    return [
      ...about(
        ['failureCodes', 'circuitBreaker', 'outlierDetection'],
        `must now go by the statuses that the Ingress retries (${retried?.join(', ')}); see \`failureCodes\` in the Pipeline`,
        () => retried !== undefined,
      ),
      ...about(
        ['circuitBreaker', 'outlierDetection', 'maxConcurrentRequests'],
        'now counts for each route or Pipeline, instead of for the whole Ingress',
        () => isSplit,
      ),
      ...about(
        ['healthCheck'],
        'may now send another `Host`; replace `useRouteHost` with `headers.Host`',
        ({ useRouteHost }) => useRouteHost === true && (isPipeline || isSplit),
      ),
      ...about(
        ['standby'],
        `uses TLS, which the Ingress does not verify; ${isPipeline ? 'see `tlsVerify` and `mtls` in the Pipeline' : 'give its Service a BackendTLSPolicy'}`,
        hasTls,
      ),
      ...about(
        ['standby'],
        'loses its timeout; give both Services a `timeout` in a policy, and convert again',
        (standby) => isPipeline && this.changesTimeoutOf(serviceOf(standby)),
      ),
    ];
  }

  private get precedence(): ReturnType<typeof ingressPrecedence> {
    const { spec } = this.ingress;
    const route = spec.nginx?.route;
    return ingressPrecedence({ spec, ...(route && { annotated: route.pool, decided: route.decided }) });
  }

  /** A standby gets the pool's own timeout, or the lack of one, so both Services or neither must have it from a policy. */
  private changesTimeoutOf(standby: ServiceReference): boolean {
    const both = [this, new ServicePolicies(this.ingress, standby, this.survey)];
    return !this.precedence.hasOwnTimeout && both.filter((one) => one.setting('timeout').length > 0).length === 1;
  }

  private portOf({ name, port }: ServiceReference) {
    const service = this.survey.service(this.ingress.raw.namespace, name);
    return service === null ? undefined : portNamed(service, port);
  }
}

/** The policies of the Ingress and of its class, which do not apply to the converted routes. */
export function lostPolicies({ raw }: ReadIngress, { backendPolicies }: Survey, hasPipelines: boolean): string[] {
  const className = ingressClassNameOf(raw);
  const remedy = hasPipelines
    ? 'a Pipeline gets no policies of routes or Gateways, so give its settings to the Services in a policy of their namespace, and convert again'
    : 'let it target the Gateway, the routes or their Services';
  return backendPolicies.flatMap(({ namespace, title, targets }) => {
    const applies = targets.some(({ kind, name }) =>
      kind === 'Ingress'
        ? name === raw.name && namespace === raw.namespace
        : kind === 'IngressClass' && name === (className ?? name),
    );
    return applies ? `${title} does not follow the Ingress; ${remedy}` : [];
  });
}

/** The policies that the routes get from an existing Gateway. `gateway` is the value of `--gateway`. */
export function gainedPolicies({ raw }: ReadIngress, { backendPolicies }: Survey, gateway: string): string[] {
  const parent = gateway.includes('/') ? gateway : `${raw.namespace}/${gateway}`;
  return backendPolicies
    .filter(({ namespace, targets }) =>
      targets.some(({ kind, name }) => kind === 'Gateway' && `${namespace}/${name}` === parent),
    )
    .map(({ title }) => `${title} of Gateway ${parent} now applies to the Services that the routes name`);
}
