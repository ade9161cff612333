// A malicious proxy with a valid token must not crash the operator, or delay or inflate what other proxies receive.

import { describe, expect, it } from 'vitest';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { FakeSink } from '#test/support/harness/fake-sink.ts';
import { PushClient } from '#test/support/clients/push-client.ts';
import { sourceFor, startPushOperator, tokens, type PushOperator } from '#test/support/gateway/push-operator.ts';
import { delta, listenerUnit, ownerUnit, ruleUnit } from '#test/support/fixtures/units.ts';
import { encodeMessage } from '#proxy/common/contract/framing.ts';
import type { IdentityVerifier, VerifiedIdentity } from './verifier.ts';

const port1 = 'listener/default/*:1';
const web = [listenerUnit(port1), ownerUnit('owner/a', port1, { rules: ['rule/a'] }), ruleUnit('rule/a', [null])];

/** `token` is the name and the uid of a Pod. */
const byPod: IdentityVerifier = {
  verify: (token) =>
    Promise.resolve<VerifiedIdentity>({
      name: `team/${token}`,
      audiences: ['default'],
      validForMs: null,
      pod: { namespace: 'team', name: token, uid: token },
    }),
};

/** Checks that other proxies are served as if nothing had happened. */
async function serves(operator: PushOperator): Promise<void> {
  const sink = new FakeSink();
  await using source = sourceFor(operator);
  await source.start(sink);
  await sink.until(() => sink.applied.length === 1);
  operator.sessions.publish(delta([ruleUnit('rule/a', [`pipeline/${sink.version}`])]));
  await sink.until(() => sink.applied.length === 2);
}

/** Wraps any JSON text in a frame, without validating it. */
function frame(json: string): Buffer {
  const bytes = Buffer.alloc(4 + Buffer.byteLength(json));
  bytes.writeUInt32BE(bytes.length - 4);
  bytes.write(json, 4);
  return bytes;
}

const long = 'x'.repeat(1_000_000);
const deep = `${'['.repeat(400_000)}${']'.repeat(400_000)}`;

describe('a hostile proxy', () => {
  it.each<[string, (client: PushClient) => void]>([
    [
      'a version that no answer could repeat',
      (client) => {
        client.hello({ version: long, digest: '1-1' });
        const names = Array.from({ length: 500 }, (_, i) => `${i}${long.slice(0, 1_000)}`);
        client.send({ type: 'table', entries: Object.fromEntries(names.map((name) => [name, 'h'])), done: true });
      },
    ],
    ['a digest of a megabyte', (client) => client.hello({ digest: long })],
    [
      'a report that nests without end',
      (client) => {
        client.hello();
        client.stream.write(frame(`{"type":"report","topic":"t","payload":${deep}}`));
        client.send({ type: 'token', token: tokens.default });
      },
    ],
    [
      'a table whose names no message could take out',
      (client) => {
        client.hello({ digest: '1-1' });
        client.send({ type: 'table', entries: { [long]: 'h' }, done: true });
      },
    ],
    [
      'keys that are fields of every object',
      (client) => {
        client.hello({ digest: '1-1' });
        client.stream.write(frame('{"type":"table","entries":{"__proto__":"h","constructor":"h"},"done":true}'));
        client.stream.write(
          frame('{"type":"ack","version":"__proto__","rejected":[{"unit":"__proto__","diagnostics":[]}]}'),
        );
      },
    ],
    [
      'frames of every length that there is not',
      (client) => {
        client.hello();
        client.stream.write(Buffer.from([0xff, 0xff, 0xff, 0xff, 1, 2, 3]));
      },
    ],
  ])('sends %s, and the other proxies are unaffected', async (_, say) => {
    await using operator = await startPushOperator();
    operator.sessions.publish(delta(web));
    await using client = new PushClient({ ...operator, token: tokens.default });
    say(client);
    await Promise.race([client.closed, client.next('commit')]);
    await serves(operator);
  });

  it('is ignored when it acknowledges or rejects what it was never sent', async () => {
    await using operator = await startPushOperator();
    operator.sessions.publish(delta(web));
    await using client = new PushClient({ ...operator, token: tokens.default });
    client.hello();
    const { version } = await client.next('commit');
    const diagnostics = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10].map(() => ({
      severity: 'error' as const,
      code: 'MadeUp',
      object: { kind: 'Pipeline', namespace: 'victim', name: 'x' },
      path: '',
      message: long.slice(0, 5000),
    }));
    for (const fake of ['', 'next', '0-0']) client.send({ type: 'ack', version: fake, rejected: [] });
    client.send({
      type: 'ack',
      version,
      rejected: ['rule/a', 'rule/of-others'].map((unit) => ({ unit, diagnostics })),
    });
    operator.sessions.publish(delta([ruleUnit('rule/a', ['pipeline/b'])]));
    await client.next('commit', client.messages.length);
    for (let n = 0; n < 10; n++) client.send({ type: 'ack', version: `made-up-${n}`, rejected: [] });
    client.send({ type: 'token', token: tokens.default });
    const [row] = operator.sessions.rows();
    expect(row?.version).toBe(version);
    const session = operator.sessions.find(row?.session ?? '');
    const reported = [...(session?.rejected ?? [])];
    expect(reported.map(([unit]) => unit)).toEqual(['rule/a']);
    expect(reported[0]?.[1]).toHaveLength(8);
    expect(reported[0]?.[1][0]?.message).toHaveLength(2048);
  });

  it('is disconnected long before memory runs out if it sends an endless table', async () => {
    await using operator = await startPushOperator();
    operator.sessions.publish(delta(web));
    await using client = new PushClient({ ...operator, token: tokens.default });
    client.hello({ digest: '1-1' });
    await client.next('needTable');
    for (let n = 0; n < 20; n++) {
      const entries = Object.fromEntries(Array.from({ length: 10_000 }, (_, i) => [`unit/${n}/${i}`, 'h']));
      client.send({ type: 'table', entries, done: false });
    }
    expect((await client.next('goodbye')).reason).toBe('table too large');
    await serves(operator);
  });

  it('is throttled if it floods its session, and changes reach other proxies as usual', async () => {
    await using operator = await startPushOperator();
    operator.sessions.publish(delta(web));
    await using client = new PushClient({ ...operator, token: tokens.default });
    client.hello();
    const { version } = await client.next('commit');
    const acks = Buffer.concat(
      Array.from({ length: 5_000 }, () => encodeMessage({ type: 'ack', version, rejected: [] } as { type: string })),
    );
    let flooding = true;
    const flood = (): void => {
      if (flooding && !client.stream.destroyed) client.stream.write(acks, () => setImmediate(flood));
    };
    flood();
    await expect.poll(() => operator.server.counts.slowed, { timeout: 20_000 }).toBeGreaterThan(0);
    await serves(operator);
    flooding = false;
  });

  it('keeps only its two newest sessions if it opens many, and other Pods keep theirs', async () => {
    await using operator = await startPushOperator({
      server: { verifier: byPod },
      sessions: { clock: new FakeClock() },
    });
    await using honest = new PushClient({ ...operator, token: 'honest' });
    expect(await honest.status).toBe(200);
    const clients: PushClient[] = [];
    const answers: number[] = [];
    for (let n = 0; n < 14; n++) {
      const client = new PushClient({ ...operator, token: 'hostile' });
      clients.push(client);
      answers.push(await client.status);
    }
    expect(answers).toEqual([...Array<number>(10).fill(200), ...Array<number>(4).fill(503)]);
    expect(operator.sessions.rows().map(({ identity }) => identity)).toEqual([
      'team/honest',
      'team/hostile',
      'team/hostile',
    ]);
    expect(operator.sessions.sessionsPerPod).toMatchObject({ displaced: 8, putOff: 4 });
    for (const client of clients) await client[Symbol.asyncDispose]();
  });
});
