import { expect, it } from 'vitest';
import { readFleetPorts } from '#operator/resources/http-server/fleet-port.ts';
import { udpPortsFor } from './udp-ports.ts';

const read = readFleetPorts('[{"name":"http","port":80},{"name":"https","port":443,"bindPort":8443,"https":true}]');
const fleetPorts = 'ports' in read ? read.ports : [];
const tcp = [
  { name: 'http', port: 80, protocol: 'TCP', nodePort: 30_080 },
  { name: 'https', port: 443, protocol: 'TCP', nodePort: 30_443 },
];
const udp = { name: 'https-udp', port: 443, protocol: 'UDP', targetPort: 8443, nodePort: 30_443 };

it('puts one UDP port beside each port with TLS, with the same node port', () => {
  expect(udpPortsFor(tcp, { http3: true, fleetPorts })).toEqual([udp]);
  expect(udpPortsFor([...tcp, udp], { http3: true, fleetPorts })).toEqual([udp]);
});

it('adds no UDP port without HTTP/3', () => {
  expect(udpPortsFor([...tcp, udp], { http3: false, fleetPorts })).toEqual([]);
});
