import { createHmac } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { Claims } from '#proxy/pipeline/claims.ts';
import { packetSlot } from '#proxy/pipeline/packet.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { consumerWithIdentity } from '#proxy/toolkit/consumers/identify.ts';
import { FilterBench } from '#test/support/harness/filter-run.ts';
import { validator } from './filter.ts';

const key = { algorithm: 'HS256', secret: Buffer.from('key').toString('hex') };
const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');
const email = 'ada@corp.example';
const ofDomain = { email: { regexp: '@corp[.]example$' } };
const either = { email_verified: { values: ['true', 'false'] } };
const claimsOf = (verified: unknown) => ({ sub: 'ada', email, email_verified: verified });

function bearer(verified: unknown) {
  const signed = `${encode({ alg: 'HS256' })}.${encode(claimsOf(verified))}`;
  const signature = createHmac('sha256', 'key').update(signed).digest('base64url');
  return { headers: HeaderList.of(['Authorization', `Bearer ${signed}.${signature}`]) };
}

describe.each([
  { verified: false, isRefused: true },
  { verified: 'false', isRefused: true },
  { verified: true, isRefused: false },
  { verified: undefined, isRefused: false },
])('with email_verified: $verified', ({ verified, isRefused }) => {
  const afterToken = (claims = {}) => new FilterBench(validator, { jwt: { ...key, claims } });
  const afterLogin = (claims: object, isEmailAccepted = false) =>
    new FilterBench(validator, { claims }).send('/', {}, (ctx) => {
      ctx.setClaims(Claims.of(claimsOf(verified)));
      if (ctx.request !== null) ctx.request.isEmailAccepted = isEmailAccepted;
    }).response?.status;

  it('a rule on the address follows the claim', () => {
    expect([afterToken(ofDomain).send('/', bearer(verified)).response?.status, afterLogin(ofDomain)]).toEqual(
      isRefused ? [401, 403] : [undefined, undefined],
    );
  });

  it('a rule on another claim passes', () => {
    const ofUser = { sub: { values: ['ada'] } };
    expect([afterToken(ofUser).send('/', bearer(verified)).result, afterLogin(ofUser)]).toEqual(['', undefined]);
  });

  it('a Consumer or MQTT user that the address names follows the claim', () => {
    const directory = { byIdentity: new Map([email, 'ada'].map((name) => [name, [{ consumer: name }]])) } as never;
    const outcomes = (bench: FilterBench, claim: string, username: string) => {
      const { request } = bench.send('/', bearer(verified)).ctx;
      const packet = { type: 'Connect', isNamedByClaim: true, username } as never;
      return [
        request !== null && Object.is(consumerWithIdentity([directory], request, claim), username),
        bench.send('/', bearer(verified), (ctx) => ctx.set(packetSlot, packet)).result === '',
      ];
    };
    expect(outcomes(afterToken(), 'email', email)).toEqual([!isRefused, !isRefused]);
    expect(outcomes(afterToken(), 'sub', 'ada')).toEqual([true, true]);
    if (isRefused) expect(outcomes(afterToken(either), 'email', email)).toEqual([true, true]);
  });

  if (isRefused) {
    it('a written condition on the claim decides instead', () => {
      const both = { ...ofDomain, ...either };
      const { result, ctx } = afterToken(both).send('/', bearer(verified));
      expect([result, afterLogin(both), afterLogin(ofDomain, ctx.request?.isEmailAccepted)]).toEqual([
        '',
        undefined,
        undefined,
      ]);
    });
  }
});
