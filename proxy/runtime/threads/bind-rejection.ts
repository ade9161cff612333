// Turns a bind failure into a rejection of its listener. Used by both the main thread and the data threads.

import { diagnostic, type DiagnosticCode } from '#proxy/common/contract/diagnostics.ts';
import type { Rejection } from '#proxy/common/contract/messages.ts';
import type { Unit } from '#proxy/common/contract/units/units.ts';
import { codeOf, messageOf } from '#proxy/common/primitives/errors.ts';
import { bracketed } from '#proxy/common/primitives/net/address.ts';
import type { BindAddress } from './thread-messages.ts';

/** The rejection for a bind that failed, here or in a data thread. */
export function bindRejection(unit: Unit<'listener'>, address: BindAddress, error: unknown): Rejection {
  const where = addressText(address.host, address.port);
  const code = codeOf(error);
  switch (code) {
    case 'EADDRINUSE':
      return inUse(unit, address);
    case 'EACCES':
      return rejectionOf(
        unit,
        'PortNotPermitted',
        `this process is not permitted to listen on ${where}; ${lowPortRemedy(address.port)}`,
      );
    case 'EADDRNOTAVAIL':
      return rejectionOf(unit, 'PortNotPermitted', `${address.host} is not an address of this machine`);
    default: {
      const reason = messageOf(error);
      return rejectionOf(unit, 'BuildFailed', `cannot listen on ${where}: ${reason}`);
    }
  }
}

function lowPortRemedy(port: number): string {
  // The launcher (hack/launcher/easegress.js) sets this variable to the path of the user's own Node, if that Node may
  // open low ports and the launcher has replaced it with a downloaded one.
  const replaced = process.env['EASEGRESS_PRIVILEGED_NODE'];
  return replaced === undefined
    ? `use a port above 1023, or allow it with \`sysctl net.ipv4.ip_unprivileged_port_start=${port}\``
    : `${replaced} is permitted, but is too old or unsafe, so the command runs on a downloaded Node; update your Node, or run \`sudo setcap cap_net_bind_service=+ep ${process.execPath}\`, and start again`;
}

export function inUse(unit: Unit<'listener'>, { host, port }: BindAddress): Rejection {
  const message = `another process listens on ${addressText(host, port)}; stop it, or use another port`;
  return rejectionOf(unit, 'PortInUse', message);
}

const portField = 'spec.port';

/** True for a rejection that may clear without a new unit, which is any failure to bind a port. */
export function mayHeal(rejection: Rejection): boolean {
  return rejection.diagnostics.some(({ path }) => path === portField);
}

export function rejectionOf(unit: Unit<'listener'>, code: DiagnosticCode, message: string): Rejection {
  const origin = unit.origins[0] ?? { kind: 'listener', namespace: '', name: unit.name };
  return { unit: unit.name, diagnostics: [diagnostic(code, origin, portField, message)] };
}

/** `*:80`, `[::1]:80`. */
export function addressText(host: string, port: number): string {
  const shown = host === '' ? '*' : bracketed(host);
  return `${shown}:${port}`;
}
