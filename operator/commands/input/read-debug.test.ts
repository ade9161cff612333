import { expect, it } from 'vitest';
import { debugUrl } from '../call-port.ts';

it.each(['9091', ':9091', '127.0.0.1:9091', 'http://127.0.0.1:9091/'])('reads --debug %s as loopback', (address) => {
  expect(debugUrl(address)).toBe('http://127.0.0.1:9091');
});
