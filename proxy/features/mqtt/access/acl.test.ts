import { expect, it } from 'vitest';
import { readAclFile } from '#proxy/common/contract/mosquitto-files.ts';
import { Acl } from './acl.ts';

const acl = new Acl(
  readAclFile('pattern write dev/%c/state\npattern write home/%u/#\npattern write all/#\npattern deny all/%c'),
);

it.each([
  ['door', 'ada', 'dev/door/state', true],
  ['door/cmd', 'ada', 'dev/door/cmd/state', false],
  ['door/cmd', 'ada', 'home/ada/light', true],
  ['door', 'ada/private', 'home/ada/private/light', false],
  ['door/cmd', 'ada', 'all/door/cmd', false],
])('decides for the client %s of %s whether it may write %s: %s', (clientId, username, topic, isAllowed) => {
  expect(acl.allows({ clientId, username }, 'write', topic)).toBe(isAllowed);
});
