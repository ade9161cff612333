import { describe, expect, it } from 'vitest';
import { convertedKinds } from '#operator/dialects/foreign/resources/policies.ts';
import { foreign } from '#operator/dialects/foreign/extension.ts';
import { gatewayApiRules } from '#operator/dialects/gateway-api/rbac.ts';
import { meshRules } from '#operator/features/mesh/rbac.ts';
import { kinds } from '#operator/startup/extensions.ts';
import {
  accessRules,
  acmeRules,
  aiRules,
  consumerRules,
  knativeRules,
  mqttRules,
  registryRules,
  wafRules,
} from '#test/support/extensions.ts';
import type { AccessRule } from './access.ts';
import { functionRules } from '#operator/features/functions/rbac.ts';

const verbsOn = (group: string, resource: string): string[] =>
  [
    ...accessRules,
    ...functionRules,
    ...knativeRules,
    ...gatewayApiRules,
    ...(foreign.rbac ?? []),
    ...meshRules,
    ...registryRules,
    ...mqttRules,
    ...acmeRules,
    ...aiRules,
    ...consumerRules,
    ...wafRules,
  ]
    .filter((rule) => rule.group === group && rule.resources.includes(resource))
    .flatMap(({ verbs }) => verbs)
    .toSorted();

const isWide = ({ scope }: AccessRule): boolean => scope !== 'own';

describe('the permissions of the operator', () => {
  // Only `easegress convert` reads Envoy Gateway's Backends.
  const watched = kinds.all.filter((kind) => kind.plural !== '' && !convertedKinds.includes(kind));

  it.each(watched.map((kind) => [kind.kind, kind] as const))('cover what is read of %s', (_name, kind) => {
    const needed = kind.fetch === 'referenced' ? ['get', 'list', 'watch'] : ['list', 'watch'];
    expect(verbsOn(kind.group, kind.plural)).toEqual(expect.arrayContaining(needed));
  });

  it('use no wildcards', () => {
    for (const { group, resources, verbs } of accessRules) {
      expect([group, ...resources, ...verbs].join()).not.toContain('*');
    }
  });

  it("allow writing only the status of users' objects", () => {
    const written = accessRules
      .filter((rule) => isWide(rule) && rule.verbs.some((verb) => !['get', 'list', 'watch'].includes(verb)))
      .flatMap(({ resources, verbs }) => resources.map((resource) => `${verbs.join()} ${resource}`));
    expect(written.filter((each) => !/^patch \w+\/status$/.test(each)).toSorted()).toEqual([
      'create events',
      'create tokenreviews',
      'list,watch,patch validatingwebhookconfigurations',
    ]);
  });

  it('allow changing Secrets, ConfigMaps and Leases only by name', () => {
    const changing = accessRules.filter(({ verbs }) => verbs.includes('update') || verbs.includes('delete'));
    expect(changing.length).toBeGreaterThan(2);
    for (const { names, scope } of changing) expect([scope, names?.length ?? 0]).toEqual(['own', expect.any(Number)]);
    expect(changing.every(({ names }) => (names?.length ?? 0) > 0)).toBe(true);
  });
});
