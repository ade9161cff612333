import { describe, expect, it } from 'vitest';
import { readHttpServer } from './read-http-server.ts';
import { readMqttProxy } from '#operator/features/mqtt/resources/read-mqtt-proxy.ts';

describe.each([
  ['an HTTPServer', (address: string) => readHttpServer({ address, port: 80 })],
  ['an MQTTProxy', (address: string) => readMqttProxy({ address, port: 1883, anonymous: true, brokerMode: true })],
])('the address of %s', (_, read) => {
  it.each(['', '0.0.0.0', 'localhost', '::', '::1', 'fe80::1%eth0'])('may be %j', (address) => {
    expect(read(address).findings).toEqual([]);
  });

  it.each([
    ['0.0.0.0:1883', 'state the port in `port` only'],
    [':80', 'state the port in `port` only'],
    ['[::1]:80', 'state the port in `port` only'],
    ['127.0.0.1 ', 'write an IP address or a host name'],
    ['tcp://localhost', 'write an IP address or a host name'],
    ['10.0.0.0/8', 'write an IP address or a host name'],
  ])('gets a warning for %j', (address, remedy) => {
    expect(read(address).findings).toEqual([
      { code: 'SuspiciousValue', path: ['spec', 'address'], message: expect.stringContaining(remedy) },
    ]);
  });
});
