// Finds a password or client certificate that an Ingress asks for with only one of the two annotations that it needs.
// ingress-nginx ignores such an annotation, so in its class the paths are served with a warning. Otherwise they are closed.

import type { Origin } from '#proxy/common/contract/units/units.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { guardsOf } from '#operator/compile/routes/route-checks.ts';
import { classCover } from '#operator/dialects/ingress/compile/attached.ts';
import type { IngressSpec } from '#operator/dialects/ingress/resources/ingress.ts';
import { parseKey } from '#operator/resources/object.ts';
import { closing, type Finding, withOtherEffect } from '#operator/resources/validation/finding.ts';
import { nginxPath } from '../annotations/select.ts';
import type { Translation } from '../annotations/translate.ts';

/** `translation` includes what the Ingress inherits from the other Ingresses of its host. */
export function halfLogins(read: Reader, namespace: string, spec: IngressSpec, translation: Translation): Finding[] {
  const { configured, route, isNginxClass } = translation;
  const valueOf = (key: string): string => configured[key]?.trim() ?? '';
  const found: Finding[] = [];
  const report = (key: string, problem: string, remedy: string): void => {
    const statement = closing('paths', problem, `; ${remedy}, or remove this annotation to leave the paths open`);
    const warning = withOtherEffect(statement, ', so the paths are open, as in ingress-nginx');
    const path = nginxPath(key);
    found.push(
      isNginxClass
        ? { code: 'AnnotationNotApplied', path, ...warning }
        : { code: 'InvalidAnnotation', path, ...statement },
    );
  };
  const hasOtherLogin = (): boolean => route.authentication.length > 0 || passesLogin(read, namespace, spec);
  if (valueOf('auth-secret') !== '' && valueOf('auth-type') === '' && !hasOtherLogin())
    report('auth-secret', 'asks for no password without `auth-type`', 'set `auth-type: basic`');
  // With passthrough, the backend checks the certificates.
  if (valueOf('auth-tls-secret') !== '' || route.passthrough !== 'never') return found;
  const mode = valueOf('auth-tls-verify-client');
  if (/^(?:off|false|no|0)$/i.test(mode)) return found;
  // As in ingress-nginx, an unknown value means `on`.
  const isOn = mode !== '' && !/^optional/i.test(mode);
  if (isOn || valueOf('auth-tls-match-cn') !== '') {
    const key = isOn ? 'auth-tls-verify-client' : 'auth-tls-match-cn';
    report(key, 'checks no certificate without a CA', 'name the Secret of the CA in `auth-tls-secret`');
  }
  return found;
}

/** Whether a filter of the class, of the Ingress or of its backends authenticates all of its requests. */
function passesLogin(read: Reader, namespace: string, spec: IngressSpec): boolean {
  const attached = [
    ...classCover(read, spec).map(({ key }) => parseKey(key)),
    ...(spec.filters ?? []).map((reference) => ({ ...reference, namespace })),
  ];
  const hasLogin = (object: Origin): boolean => guardsOf(read, object).some(({ identifies }) => identifies === true);
  const backends = [spec.defaultBackend ?? [], ...spec.rules.map(({ paths }) => paths.map(({ backend }) => backend))];
  return (
    attached.some(hasLogin) ||
    backends.flat().every((backend) => backend.kind === 'Pipeline' && hasLogin({ ...backend, namespace }))
  );
}
