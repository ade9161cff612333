// Checks `address` of an HTTPServer or MQTTProxy. Only a proxy can tell whether its machine has the address, so this
// rejects only values that are invalid everywhere.

import type { Finding } from '../validation/finding.ts';

export function addressFindings(address: string): Finding[] {
  const hasPort = /^(?:[^:]*|\[.*\]):\d+$/.test(address);
  if (!hasPort && !/[\s/]/.test(address)) return [];
  const remedy = hasPort ? 'state the port in `port` only' : 'write an IP address or a host name, such as `127.0.0.1`';
  const message = `\`address\` is ${JSON.stringify(address)}, on which no proxy can listen; ${remedy}`;
  return [{ code: 'SuspiciousValue', path: ['spec', 'address'], message }];
}
