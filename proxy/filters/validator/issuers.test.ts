import { createHmac } from 'node:crypto';
import { describe, expect, it, vi } from 'vitest';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { consumerWithIdentity } from '#proxy/toolkit/consumers/identify.ts';
import { FilterBench } from '#test/support/harness/filter-run.ts';
import { TestDeps } from '#test/support/harness/pipeline-deps.ts';
import { packetSlot } from '#proxy/pipeline/packet.ts';
import { validator } from './filter.ts';

const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');
const entry = (issuer: string, more = {}) => ({
  issuer,
  secret: Buffer.from(`key of ${issuer}`).toString('hex'),
  ...more,
});
const jwt = { algorithm: 'HS256', audiences: ['shop'], issuers: [entry('a'), entry('b', { audiences: ['api'] })] };

function bearer(signer: string, claims: object) {
  const signed = `${encode({ alg: 'HS256' })}.${encode({ sub: 'ada', ...claims })}`;
  const signature = createHmac('sha256', `key of ${signer}`).update(signed).digest('base64url');
  return { headers: HeaderList.of(['Authorization', `Bearer ${signed}.${signature}`]) };
}

describe('several issuers', () => {
  const bench = new FilterBench(validator, { jwt, logUser: 'sub' });

  it.each([
    { signer: 'a', claims: { iss: 'a', aud: 'shop' }, status: undefined },
    { signer: 'b', claims: { iss: 'b', aud: 'api' }, status: undefined },
    { signer: 'b', claims: { iss: 'b', aud: 'shop' }, status: 401 },
    { signer: 'b', claims: { iss: 'a', aud: 'shop' }, status: 401 },
    { signer: 'a', claims: { iss: 'c', aud: 'shop' }, status: 401 },
    { signer: 'a', claims: { iss: ['a'], aud: 'shop' }, status: 401 },
    { signer: 'a', claims: { aud: 'shop' }, status: 401 },
  ])('answer a token of $signer with $claims with $status', ({ signer, claims, status }) => {
    const { response, ctx } = bench.send('/', bearer(signer, claims));
    expect({ status: response?.status, logged: ctx.login.loggedUser }).toEqual({ status, logged: status ? '' : 'ada' });
  });

  it('fetch nothing for an unknown issuer, and a failing one fails only its own tokens', async () => {
    const deps = new TestDeps(validator);
    const read = vi.spyOn(deps.outbound, 'read').mockRejectedValue(new Error('down'));
    const issuers = [entry('a', { algorithm: 'HS256' }), { issuer: 'down', jwksUrl: 'https://down.test/keys' }];
    const mixed = new FilterBench(validator, { jwt: { issuers } }, deps);
    const failing = mixed.send('/', bearer('a', { iss: 'down' }));
    await expect.poll(() => failing.response?.status).toBe(503);
    read.mockClear();
    expect(mixed.send('/', bearer('a', { iss: 'unknown' })).response?.status).toBe(401);
    expect(mixed.send('/', bearer('a', { iss: 'a' })).result).toBe('');
    expect(read).not.toHaveBeenCalled();
  });

  it('let no claim name a Consumer or an MQTT user, while a single entry does', () => {
    const directory = { byIdentity: new Map([['ada', [{ consumer: 'the consumer' }]]]) } as never;
    const packet = { type: 'Connect', isNamedByClaim: true } as never;
    const outcomeOf = (one: FilterBench) => {
      const token = () => bearer('a', { iss: 'a', aud: 'shop' });
      const { request } = one.send('/', token()).ctx;
      const mqtt = one.send('/', token(), (ctx) => ctx.set(packetSlot, packet));
      return { consumer: request && consumerWithIdentity([directory], request, 'sub'), mqtt: mqtt.result };
    };
    expect(outcomeOf(bench)).toEqual({ consumer: expect.objectContaining({ status: 403 }), mqtt: 'invalid' });
    const single = new FilterBench(validator, { jwt: { ...jwt, issuers: [entry('a')] } });
    expect(outcomeOf(single)).toEqual({ consumer: 'the consumer', mqtt: '' });
  });
});
