import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { FilterBench } from '#test/support/harness/filter-run.ts';
import { device, hooksOf, message } from '#test/support/harness/packet-bench.ts';
import { mqttClientAuth } from './filter.ts';

const binary = Buffer.from([0xff, 0, 0x80]);
const spec = {
  salt: 'salt',
  auth: [
    { username: 'test', saltedSha256Pass: '4EDF07EDC95B2FDCBCAF2378FD12D8AC212C2AA6E326C59C3E629BE3039D6432' },
    { username: 'manual', saltedSha256Pass: '1bc1a361f17092bc7af4b2f82bf9194ea9ee2ca49eb2e53e39f555bc1eeaed74' },
    { username: 'test', saltedSha256Pass: createHash('sha256').update(binary).update('salt').digest('hex') },
  ],
};
const filter = { kind: 'MQTTClientAuth', ...spec };
const refused = { kind: 'refuse', reason: 'notAuthorized' };

describe('MQTTClientAuth', () => {
  it.each([
    ['the password', 'test', Buffer.from('test'), undefined],
    ['a second, binary password', 'test', binary, undefined],
    ["the password of Easegress's manual", 'manual', Buffer.from('test'), undefined],
    ['a wrong password', 'test', Buffer.from('Test'), refused],
    ['no password', 'test', undefined, refused],
    ['the password of another user', 'other', Buffer.from('test'), refused],
    ['no user', undefined, Buffer.from('test'), refused],
  ])('checks a client with %s', async (_, username, password, verdict) => {
    const hooks = await hooksOf([filter]);
    expect(hooks.connect(device({ username }), { password, cleanStart: true })).toEqual(verdict);
  });

  it('refuses the client even if the flow maps the failure to END', async () => {
    const hooks = await hooksOf([filter], { flow: [{ filter: 'MQTTClientAuth', jumpIf: { AuthFail: 'END' } }] });
    expect(hooks.connect(device(), { password: undefined, cleanStart: true })).toEqual(refused);
  });

  it.each([
    ['test', undefined],
    ['wrong', refused],
  ])('checks the password %s as an alternative to another filter', async (password, verdict) => {
    const flow = [
      { filter: 'first', jumpIf: { AuthFail: 'MQTTClientAuth' } },
      { filter: 'END' },
      { filter: 'MQTTClientAuth' },
    ];
    const hooks = await hooksOf([{ ...filter, name: 'first', salt: 'other' }, filter], { flow });
    expect(hooks.connect(device(), { password: Buffer.from(password), cleanStart: true })).toEqual(verdict);
  });

  it('lets other packets pass, but no HTTP request', async () => {
    expect((await hooksOf([filter])).publish(device(), message('a'), false)).toBeUndefined();
    expect(new FilterBench(mqttClientAuth, spec).send().response?.status).toBe(500);
  });

  it('is refused with a password in place of its hash', () => {
    const auth = [{ username: 'a', saltedSha256Pass: 'test' }];
    expect(mqttClientAuth.schema.spec.safeParse({ auth }).success).toBe(false);
  });
});
