// The shared ports for TCP and UDP. In a cluster they are entries of the fleet with `stream`. In a folder, any port opens that
// HTTP and MQTT do not use.

import type { ListenerContent } from '#proxy/common/contract/units/units.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { mqttPortClaims } from '#operator/compile/engine/inputs.ts';
import { fleetInput } from '#operator/compile/listeners/fleet.ts';
import { settingsOf } from '#operator/compile/listeners/listeners.ts';
import { portSettingsOf } from '#operator/compile/listeners/port-settings.ts';
import { streamListener } from '#operator/compile/routes/stream-units.ts';
import type { FleetPort } from '#operator/resources/http-server/fleet-port.ts';
import { defaultKeepAlive } from '#operator/resources/http-server/http-server.ts';
import { listenerOf } from '#proxy/common/contract/units/names.ts';
import { ingressOptions } from './options.ts';

export type StreamProtocol = 'tcp' | 'udp';

export type StreamPort =
  | { readonly unit: string; readonly content: ListenerContent }
  | { readonly unavailable: string };

/** The settings of a port that nothing configures. */
export const defaultPortSettings = {
  address: '',
  https: false,
  http3: false,
  keepAlive: true,
  keepAliveTimeout: defaultKeepAlive,
  maxConnections: 10_240,
  clientCa: '',
  clientCrl: '',
  refused: false,
};

export function streamPort(read: Reader, protocol: StreamProtocol, port: number): StreamPort {
  const fleet = read.get(fleetInput, '');
  const configured = fleetStreamPort(read, protocol, port);
  const taken = (by: string): StreamPort => ({ unavailable: `port ${port} serves ${by}; choose another port` });
  if (protocol === 'udp' && servesHttp3(read, port, configured?.bindPort)) return taken('HTTP/3');
  if (protocol === 'tcp' && servesHttp(read, port)) return taken('HTTP');
  if (protocol === 'tcp' && fleet === null && read.get(mqttPortClaims, String(port)) !== null) return taken('MQTT');
  if (fleet !== null && configured === undefined) {
    const line = `- {name: ${protocol}-${port}, port: ${port}, stream: ${protocol}}`;
    const unavailable = `proxies have no ${protocol.toUpperCase()} port ${port}; add \`${line}\` to \`proxy.ports\` in the values of the chart`;
    return { unavailable };
  }
  const settings = portSettingsOf({ ...defaultPortSettings, ...configured });
  const unit = listenerOf(port, settings.address, `default/${protocol}`);
  return { unit, content: streamListener(configured?.bindPort ?? port, settings, protocol) };
}

export function fleetStreamPort(read: Reader, protocol: StreamProtocol, port: number): FleetPort | undefined {
  return read.get(fleetInput, '')?.ports.find((each) => each.port === port && each.stream === protocol);
}

export function servesHttp(read: Reader, port: number): boolean {
  const ingress = read.get(ingressOptions, '');
  if (port === ingress.http || port === ingress.https || port === ingress.private) return true;
  return settingsOf(read, String(port)) !== null;
}

function servesHttp3(read: Reader, port: number, bindPort: number | undefined): boolean {
  const { https, http3 } = read.get(ingressOptions, '');
  const isBound = read.get(fleetInput, '')?.ports.some((each) => each.https && each.bindPort === bindPort) === true;
  return (http3 && (port === https || isBound)) || settingsOf(read, String(port))?.http3 === true;
}
