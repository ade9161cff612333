import { expect, it } from 'vitest';
import { readProxySettings } from '#proxy/settings.ts';
import { runEnvironment } from './run-environment.ts';

const terminal = { isTTY: true };

it.each([
  ['a person at a terminal', runEnvironment({}, terminal), [], { logFormat: 'text', grace: 0 }],
  ['a collector of logs', runEnvironment({}, {}), [], { logFormat: 'json', grace: 5000 }],
  ['a flag', runEnvironment({}, terminal), ['--log-format=json', '--grace=1s'], { logFormat: 'json', grace: 1000 }],
  ['the environment', runEnvironment({ EASEGRESS_LOG_FORMAT: 'json' }, terminal), [], { logFormat: 'json', grace: 0 }],
])('easegress run adapts to %s', (_, env, argv, expected) => {
  expect(readProxySettings(argv, env)).toMatchObject(expected);
});
