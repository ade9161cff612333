// Settings of ports: address, TLS, client certificates, HTTP/3, keep-alive, limits and trusted peers apply to a port, not to
// a single server. In a cluster they come from the fleet (fleet.ts). In a folder of manifests they come from the first valid
// server on the port by namespace/name, or from a refused one if there is no other. A port without a server gets
// them from an extension (`portOpeners` in hooks.ts).
// A server whose settings differ from those of its port is refused. Its hosts and paths stay in the routing table and
// answer 503; otherwise a server that matches any host would get their requests.
//
//   the port of a server ─┬─ is not among the fleet's ports ─▶ no listener          PortNotExposed
//                         ├─ has other settings ─────────────▶ attached and closed  PortSettingConflict
//                         └─ has the same settings ──────────▶ attached; closed only if the server itself is refused

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { defaultKeepAlive, type HttpServerSpec } from '#operator/resources/http-server/http-server.ts';
import { listenerOf, certificateOfSecret } from '#proxy/common/contract/units/names.ts';
import { emit, type Output, sameOutput } from '../engine/emit.ts';
import { fleetInput, fleetPort } from './fleet.ts';
import { type CellKind, type Reader, levels } from '../engine/graph.ts';
import { portOpeners } from '../hooks.ts';
import { type Parsed, type PortClaim, portClaims, type PortSettings, defaultSecret } from '../engine/inputs.ts';
import { listenerContent, portSettingsOf, sameSettings, settingNames, shownSettings } from './port-settings.ts';
import { certificateCell } from './secret-pairs.ts';

export function portClaimOf(
  spec: HttpServerSpec,
  { source, configured }: Pick<Parsed, 'source' | 'configured'>,
): PortClaim {
  return {
    settings: portSettingsOf(spec),
    // Easegress writes `http3: false` into every server, and TCP is served either way.
    configured: settingNames.filter((name) =>
      name === 'http3' ? spec.http3 : configured.has(configuredBy[name] ?? name),
    ),
    refused: spec.refused,
    origin: source.origin,
  };
}

/** Sort key in the claim group of a port. */
export function portOrder(spec: HttpServerSpec, owner: string): string {
  return `${spec.refused ? 1 : 0} ${owner}`;
}

/** Settings of a port, by number. Null if it cannot be used, because the fleet lacks it. */
const settingsCell: CellKind<PortSettings | null> = {
  name: 'port-settings',
  level: levels.lookups,
  same: sameSettings,
  compute(port, read) {
    const fleet = read.get(fleetInput, '');
    if (fleet !== null) {
      const configured = fleetPort(read, port);
      return configured === undefined
        ? null
        : portSettingsOf({ ...configured, http3: fleet.http3 === true, refused: false });
    }
    const firstServer = read.get(portClaims, port)?.first()?.value;
    return (firstServer ?? openerOf(read, port))?.settings ?? null;
  },
};

/** Where the settings come from. A separate cell, because only error messages need it. */
const deciderCell: CellKind<string> = {
  name: 'port-decider',
  level: levels.lookups,
  same: (before, after) => before === after,
  compute(port, read) {
    if (hasFleet(read)) return 'the fleet';
    const origin = read.get(portClaims, port)?.first()?.value.origin;
    if (origin !== undefined) return `${origin.kind} ${origin.namespace}/${origin.name}`;
    return openerOf(read, port)?.title ?? '';
  },
};

function hasFleet(read: Reader): boolean {
  return read.get(fleetInput, '') !== null;
}

/** The first extension that opens the port without a server. */
function openerOf(read: Reader, port: string): { title: string; settings: PortSettings } | undefined {
  return read
    .provided(portOpeners)
    .map((open) => open(read, port))
    .find((opened) => opened !== null);
}

/** The listener unit of a port whose settings come from a server. */
export const listenerCell: CellKind<Output> = {
  name: 'listener',
  level: levels.routes,
  same: sameOutput,
  compute(port, read) {
    const settings = read.get(settingsCell, port);
    const first = read.get(portClaims, port)?.first();
    // The ports of a fleet have their listeners without any server.
    if (settings === null || first === undefined || hasFleet(read)) return { units: [], diagnostics: [] };
    const content = listenerContent(Number(port), settings, first.value.certificate ?? namedDefault(read));
    const name = listenerOf(Number(port), settings.address);
    return { units: [emit('listener', name, content, [first.value.source])], diagnostics: [] };
  },
};

/** Unit of the certificate in `--default-certificate`. */
export function namedDefault(read: Reader): string | null {
  const secret = read.get(defaultSecret, '');
  if (secret === null) return null;
  read.hold(certificateCell, secret);
  return certificateOfSecret(secret);
}

export interface Attachment {
  /** Null if the port cannot be used. */
  readonly listener: string | null;
  readonly https: boolean;
  /** The server is refused or its settings differ from the port's. All of its paths respond with 503. */
  readonly closed: boolean;
  readonly diagnostics: readonly Diagnostic[];
}

/** The listener for the rules of a server, and whether they are served. */
export function attach(read: Reader, spec: HttpServerSpec, parsed: Pick<Parsed, 'source' | 'configured'>): Attachment {
  const port = String(spec.port);
  const settings = read.get(settingsCell, port);
  if (settings === null) {
    const diagnostics = hasFleet(read) ? [notExposed(read, spec, parsed)] : [];
    return { listener: null, https: false, closed: true, diagnostics };
  }
  const claim = portClaimOf(spec, parsed);
  const listener = listenerOf(spec.port, settings.address);
  const { https } = settings;
  // A refused server accepts all settings of the port, because it only responds with 503.
  const different = claim.refused ? [] : differences(claim, settings);
  if (different.length === 0) return { listener, https, closed: claim.refused, diagnostics: [] };
  const decider = read.get(deciderCell, port);
  const diagnostics = different.map((name) => {
    const [ofPort, ofServer] = shownSettings(name, settings, claim.settings);
    const remedy = hasFleet(read) ? remedyInFleet(name) : 'use the same value';
    const message = `port ${port} has ${name} ${ofPort} from ${decider}, but here it is ${ofServer}; ${remedy}, or choose another port`;
    return diagnostic('PortSettingConflict', parsed.source.origin, `spec.${pathOf[name] ?? name}`, message);
  });
  return { listener, https, closed: true, diagnostics };
}

/** All other settings restrict access, so removing them is no remedy. */
const mayBeLeftOut: ReadonlySet<keyof PortSettings> = new Set(['keepAlive', 'keepAliveTimeout', 'maxConnections']);

function remedyInFleet(name: keyof PortSettings): string {
  if (mayBeLeftOut.has(name)) return 'remove the field';
  return name === 'http3' ? 'set `proxy.http3` of the chart' : 'set it for this port in `proxy.ports` of the chart';
}

/** The message includes the line to add to the chart values. */
function notExposed(read: Reader, { port, https }: HttpServerSpec, { source }: Pick<Parsed, 'source'>): Diagnostic {
  const other = read.get(fleetInput, '')?.ports.find((each) => each.port === port && each.stream !== 'udp');
  if (other !== undefined) {
    const message = `port ${port} is for ${other.stream === undefined ? 'MQTT' : 'TCP'} in \`proxy.ports\` of the chart; choose another port`;
    return diagnostic('PortNotExposed', source.origin, 'spec.port', message);
  }
  const line = `- {name: port-${port}, port: ${port}${https ? ', https: true' : ''}}`;
  const message =
    port === 0
      ? 'port 0 cannot be used in a cluster; use a port from `proxy.ports` in the values of the chart'
      : `proxies do not listen on port ${port}; add \`${line}\` to \`proxy.ports\` in the values of the chart`;
  return diagnostic('PortNotExposed', source.origin, 'spec.port', message);
}

function differences(claim: PortClaim, settings: PortSettings): readonly (keyof PortSettings)[] {
  return claim.configured.filter(
    (name) => claim.settings[name] !== settings[name] && !isDefaultOfEasegress(name, claim, settings),
  );
}

/** The default of Easegress, which stored objects contain. Accepted on ports that have our default. */
const easegressKeepAlive = 60_000;

function isDefaultOfEasegress(name: keyof PortSettings, claim: PortClaim, settings: PortSettings): boolean {
  return (
    name === 'keepAliveTimeout' &&
    claim.settings.keepAliveTimeout === easegressKeepAlive &&
    settings.keepAliveTimeout === durationMs(defaultKeepAlive)
  );
}

/** A server with only a CA expects client certificates to be required. */
const configuredBy: Partial<Record<keyof PortSettings, string>> = { clientAuth: 'caCertBase64' };
const pathOf: Partial<Record<keyof PortSettings, string>> = { clientAuth: 'tls.clientAuth' };

/** Names the source of a port's settings, for messages. */
export function deciderOf(read: Reader, port: string): string {
  return read.get(deciderCell, port);
}

export function settingsOf(read: Reader, port: string): PortSettings | null {
  return read.get(settingsCell, port);
}
