// Validates the backend of an Ingress path: exactly one of `service` and `resource`, and a port with exactly one of `name`
// and `number`. compile checks whether the Service exists.

import { isMapping } from '#proxy/common/primitives/mapping.ts';
import type { FieldPath, Finding } from '#operator/resources/validation/finding.ts';
import type { IngressBackend } from './ingress.ts';

const unreadable: IngressBackend = { kind: 'unreadable' };

export function toIngressBackend(value: unknown, at: FieldPath, findings: Finding[]): IngressBackend {
  const fault = (path: FieldPath, message: string): IngressBackend => {
    findings.push({ code: 'InvalidField', path: [...at, ...path], message });
    return unreadable;
  };
  // The schema has already reported values that are not mappings.
  if (!isMapping(value)) return unreadable;
  const { service, resource } = value;
  if ((service === undefined) === (resource === undefined)) {
    return fault([], `\`${String(at.at(-1))}\` must have exactly one of \`service\` and \`resource\``);
  }
  if (isMapping(resource)) {
    return { kind: 'resource', title: `${String(resource['kind'])} ${String(resource['name'])}`.slice(0, 200) };
  }
  if (!isMapping(service) || typeof service['name'] !== 'string') return unreadable;
  const { port } = service;
  if (!isMapping(port)) return unreadable;
  const { name, number } = port;
  if ((name === undefined || name === '') === (number === undefined || number === 0)) {
    return fault(['service', 'port'], '`port` must have exactly one of `name` and `number`');
  }
  if (typeof number === 'number' && number > 0) {
    return number <= 65_535 ? { kind: 'service', name: service['name'], port: number } : unreadable;
  }
  return typeof name === 'string' ? { kind: 'service', name: service['name'], port: name } : unreadable;
}
