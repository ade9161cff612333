import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Leavers, MixedOrigin } from '#test/stress/chaos/mixed-origin.ts';
import { abuseManifest } from '#test/support/clients/hostile/abuse-manifests.ts';
import type { Attack, Place } from '#test/support/clients/hostile/attack.ts';
import { HostileOrigins, originAttacks } from '#test/support/clients/hostile/hostile-origins.ts';
import { http1Attacks } from '#test/support/clients/hostile/http1-attacks.ts';
import { http2Attacks } from '#test/support/clients/hostile/http2-attacks.ts';
import { reservePort } from '#test/support/ports.ts';
import { SecondClient } from '#test/support/clients/hostile/second-client.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { startWorld } from '#test/support/gateway/world.ts';

// Runs the table of attacks over TLS through a whole gateway. It checks how each hostile connection ends, how many of
// its requests reach the backend, and that another client gets every response in the meantime. The suite `abuse`
// measures the cost.

const host = 'abuse.test';
const rest = new AsyncDisposableStack();
let place: Place;
let honest: MixedOrigin;
let second: SecondClient;

beforeAll(async () => {
  honest = rest.use(await MixedOrigin.start(new Leavers()));
  const hostile = rest.use(await HostileOrigins.start());
  const authority = testAuthority('abuse');
  const port = await reservePort();
  const certificate = authority.server(host);
  const manifest = abuseManifest({ secure: port, host, certificate, honest: honest.http1Port, hostile });
  const limits = { headerTimeout: 2000, writeTimeout: 1000 };
  rest.use(await startWorld({ manifests: { 'abused.yaml': manifest }, threads: 1, limits }));
  place = { port, secure: true, host };
  second = rest.use(new SecondClient({ port, host, ca: authority.ca }));
  await second.answered(1);
});

afterAll(() => rest.disposeAsync());

async function checkAttack(attack: Attack): Promise<void> {
  await second.span();
  // Requests of the previous attack may still be on their way to the backend, like those of the second client.
  for (let seen = -1; seen !== honest.hostile;) {
    seen = honest.hostile;
    await second.answered(2);
  }
  honest.hostile = 0;
  const ending = await attack.run(place);
  expect(attack.ends).toContain(ending);
  expect(honest.hostile).toBeLessThanOrEqual(attack.requests);
  await second.answered(2);
  expect((await second.span()).faults).toEqual([]);
}

const named = (attacks: readonly Attack[]): [string, Attack][] => attacks.map((attack) => [attack.id, attack]);

describe('a hostile HTTP/2 client', () => {
  it.each(named(http2Attacks))('%s', (_, attack) => checkAttack(attack));
});

describe('a hostile HTTP/1.1 client', () => {
  it.each(named(http1Attacks))('%s', (_, attack) => checkAttack(attack));
});

describe('a hostile backend', () => {
  it.each(named(originAttacks))('%s', (_, attack) => checkAttack(attack));
});
