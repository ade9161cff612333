// The fleet's own default certificate is created once, is the same for all replicas, and is renewed before it expires.

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { openDefaultCertificate, type DefaultCertificate } from '#operator/kubernetes/default-certificate.ts';
import type { ApiClient } from '#operator/kubernetes/client/client.ts';
import { soleLeadership } from '#operator/kubernetes/election/leadership.ts';
import { systemClock } from '#proxy/common/process/clock.ts';
import { clientFor } from '#test/support/kubernetes/api-server.ts';
import { silent } from '#test/support/gateway/push-operator.ts';
import { TestNamespace } from '#test/support/kubernetes/test-namespace.ts';
import { allowLoggedError } from '#test/support/logged-errors.ts';

const name = 'easegress-default-certificate';
const follower = { ...soleLeadership, leading: false, mayWrite: () => false };
const year = 365 * 86_400_000;

interface Replica {
  readonly leads?: boolean;
  readonly later?: number;
  readonly client?: ApiClient;
}

function open(
  namespace: TestNamespace,
  { leads = false, later = 0, client }: Replica = {},
): Promise<DefaultCertificate> {
  return openDefaultCertificate({
    client: client ?? namespace.client,
    namespace: namespace.name,
    release: 'easegress',
    leadership: leads ? soleLeadership : follower,
    clock: systemClock,
    wallClock: () => Date.now() + later,
    random: () => 0.5,
    log: silent,
  });
}

function changed(one: DefaultCertificate): Promise<void> {
  return new Promise((resolve) => one.onChange(resolve));
}

async function stored(namespace: TestNamespace): Promise<string> {
  const { type, data } = await namespace.get('Secret', name);
  expect(type).toBe('kubernetes.io/tls');
  return Buffer.from((data as { 'tls.crt': string })['tls.crt'], 'base64').toString();
}

it('is the same for replicas that start together and for one that starts later', async () => {
  const namespace = await TestNamespace.create();
  const [a, b] = await Promise.all([open(namespace), open(namespace)]);
  using _a = a;
  using _b = b;
  using later = await open(namespace, { leads: true });
  expect(a.pair.certificate).toBe(await stored(namespace));
  expect([b.pair.key, later.pair.key]).toEqual([a.pair.key, a.pair.key]);
});

it('is renewed for all replicas by the leader before it expires, and when it is deleted', async () => {
  const namespace = await TestNamespace.create();
  using follows = await open(namespace);
  const first = follows.pair.certificate;
  using _late = await open(namespace, { later: 9.95 * year });
  expect(await stored(namespace)).toBe(first);
  const reported = changed(follows);
  using leads = await open(namespace, { leads: true, later: 9.95 * year });
  await reported;
  const second = await stored(namespace);
  expect(second).not.toBe(first);
  expect(follows.pair.certificate).toBe(second);
  const again = changed(leads);
  await namespace.remove('Secret', name);
  await again;
  expect(leads.pair.certificate).not.toBe(second);
});

it('does not stop a replica that may not read it from starting, and appears once the replica may', async () => {
  allowLoggedError('cannot be read');
  const namespace = await TestNamespace.create();
  const dir = await mkdtemp(join(tmpdir(), 'easegress-default-'));
  using client = await clientFor(await namespace.limitedKubeconfig(dir));
  using replica = await open(namespace, { client });
  const makeshift = replica.pair.certificate;
  expect(makeshift).toContain('BEGIN CERTIFICATE');
  expect(replica.pair.certificate).toBe(makeshift);
  const reported = changed(replica);
  const verbs = ['list', 'watch', 'create'];
  await namespace.grant([{ apiGroups: [''], resources: ['secrets'], verbs }]);
  await reported;
  expect(replica.pair.certificate).toBe(await stored(namespace));
  await rm(dir, { recursive: true });
});
