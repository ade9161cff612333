// The flags of the operator for a bug report. Some flags hold credentials, such as the headers for a collector, so a value
// is only shown if the flag is known to be harmless, or the value matches `harmlessValue`.

import { redactedText } from '#proxy/common/primitives/schema/redact.ts';
import { callPort } from '../call-port.ts';
import type { ConsoleSettings } from '../console.ts';
import { readOperatorFlags, takenFlags } from '../input/operator-flags.ts';
import { openClient } from '../input/read-cluster.ts';
import { localGateway } from '../run/local-socket.ts';
import type { Terminal } from '../terminal.ts';

/** A switch, a level, a format, a number with a unit, or a port. */
const harmlessValue = /^(?:true|false|error|warn|info|debug|json|text|:?-?\d{1,6}(?:\.\d+)?[a-z]{0,3})$/i;
/** The values of `takenFlags` are shown, except for this flag, which may hold nginx snippets with credentials. */
const freeText = '--nginx-config';

export async function readGatewayFlags(settings: ConsoleSettings, terminal: Terminal): Promise<string[]> {
  if (settings.debug !== '') {
    const call = { method: 'POST', timeoutMs: 5_000, remedy: 'use --local' };
    const { response } = await callPort(settings.debug, '/debug/gateway', call);
    const gateway = localGateway.safeParse(await response.json().catch(() => null)).data;
    if (gateway === undefined)
      throw new Error('a debug port does not tell the flags; use --local, or add them by hand');
    return redactedFlags(gateway.flags);
  }
  using client = await openClient(settings, terminal);
  const { deployment, unreadable = 'the cluster has no operator' } = await readOperatorFlags(client, settings.release);
  if (deployment === undefined) throw new Error(unreadable);
  return redactedFlags(deployment.args);
}

export function redactedFlags(args: readonly string[]): string[] {
  return args.map((arg) => {
    // An argument that is not a flag may be the value of the preceding flag, so it is redacted like a value.
    const [, flag, value] = /^(--[a-z][a-z\d-]*|operator)(?:=(.*))?$/s.exec(arg) ?? [];
    if (flag === undefined) return harmlessValue.test(arg) ? arg : redactedText;
    const isShown =
      value === undefined || harmlessValue.test(value) || (takenFlags.includes(flag) && flag !== freeText);
    return isShown ? arg : `${flag}=${redactedText}`;
  });
}
