// The port of an MQTTProxy. It serves a single broker, so the object defines its settings. HTTP always keeps its ports.
// In a cluster the chart assigns the port to one namespace, because the port's owner receives the passwords of devices.
// Among the remaining objects, the oldest gets the port.

import { brokerUnitName } from '#proxy/common/contract/units/broker-unit.ts';
import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { mqttPortClaims } from '#operator/compile/engine/inputs.ts';
import { servesHttp } from '#operator/dialects/ingress/compile/stream-ports.ts';
import { defaultKeepAlive } from '#operator/resources/http-server/http-server.ts';
import { listenerOf } from '#proxy/common/contract/units/names.ts';
import type { MqttProxySpec } from '../resources/mqtt-proxy.ts';
import {
  certificateUnits,
  defaultCertificateOf,
  referredCertificates,
} from '#operator/compile/listeners/certificates.ts';
import { emit, type Output, type Source } from '#operator/compile/engine/emit.ts';
import { fleetInput } from '#operator/compile/listeners/fleet.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { listenerContent, portSettingsOf } from '#operator/compile/listeners/port-settings.ts';

/** The port admits more connections than the broker, so that excess clients learn why they are refused. */
const spareConnections = 1024;
const maxPortConnections = 1_000_000;

/** The listener and its certificates. */
export function compileMqttPort(read: Reader, spec: MqttProxySpec, source: Source): Output {
  const { port, address, useTLS, maxAllowedConnection: clients } = spec;
  if (port === undefined) return { units: [], diagnostics: [] };
  const { origin } = source;
  const bindPort = bindPortOf(read, port, origin);
  if (typeof bindPort !== 'number') return { units: [], diagnostics: [bindPort] };
  const referred = referredCertificates(read, spec, source, new Map());
  const certificates = [...certificateUnits(spec, source, new Map()), ...referred.units];
  const settings = portSettingsOf({
    ...spec,
    https: useTLS,
    http3: false,
    keepAlive: true,
    keepAliveTimeout: defaultKeepAlive,
    maxConnections: clients === 0 ? maxPortConnections : clients + spareConnections,
    refused: false,
  });
  const content = {
    ...listenerContent(bindPort, settings, defaultCertificateOf(spec, source)),
    placement: 'one' as const,
    mqtt: {
      broker: brokerUnitName(origin.namespace, origin.name),
      certificates: certificates.map(({ unit }) => unit.name),
    },
  };
  // The name differs from an HTTP listener's, because those run in other threads. Each object on port 0 gets its own
  // port.
  const scope = port === 0 ? `default/mqtt/${origin.namespace}/${origin.name}` : 'default/mqtt';
  const listener = emit('listener', listenerOf(port, address, scope), content, [source]);
  return { units: [listener, ...certificates], diagnostics: referred.diagnostics };
}

/** The port that proxies listen on, or why the object does not get it. */
function bindPortOf(read: Reader, port: number, origin: Origin): number | Diagnostic {
  const taken = (why: string): Diagnostic =>
    diagnostic('MQTTPortTaken', origin, 'spec.port', `port ${port} ${why}; choose another port`);
  const fleet = read.get(fleetInput, '');
  const ofFleet = fleet?.ports.find((each) => each.port === port && each.stream !== 'udp');
  if (fleet === null) {
    if (port === 0) return 0;
    if (servesHttp(read, port)) return taken('serves HTTP');
  } else if (ofFleet === undefined) {
    const line = `- {name: mqtt-${port}, port: ${port}, mqttNamespace: ${origin.namespace}}`;
    const message =
      port === 0
        ? 'port 0 cannot be used in a cluster; use a port from `proxy.ports` in the values of the chart'
        : `proxies do not listen on port ${port}; add \`${line}\` to \`proxy.ports\` in the values of the chart`;
    return diagnostic('PortNotExposed', origin, 'spec.port', message);
  } else if (ofFleet.mqttNamespace === undefined) {
    return taken(
      `serves ${ofFleet.stream === undefined ? 'HTTP' : 'TCP'}, because it has no \`mqttNamespace\` in \`proxy.ports\` of the chart`,
    );
  } else if (ofFleet.mqttNamespace !== origin.namespace) {
    return taken('belongs to another namespace by its `mqttNamespace` in `proxy.ports` of the chart');
  }
  const claimants = Array.from(read.get(mqttPortClaims, String(port))?.entries() ?? [], ([, each]) => each);
  const first = claimants.find(({ namespace }) => fleet === null || namespace === origin.namespace) ?? origin;
  const isFirst = first.namespace === origin.namespace && first.name === origin.name;
  return isFirst ? (ofFleet?.bindPort ?? port) : taken(`is used by MQTTProxy ${first.namespace}/${first.name}`);
}
