// Sessions recorded with released versions of the protocol (proxy/common/contract/recorded), one file per version. They are
// never edited: the operator must still understand what a released proxy sends, and send only what that proxy knows.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { silent } from '#test/support/gateway/push-operator.ts';
import { delta } from '#test/support/fixtures/units.ts';
import { toOperator, toProxy, type ToOperator, type ToProxy } from '#proxy/common/contract/messages.ts';
import type { AnyUnit } from '#proxy/common/contract/units/units.ts';
import { Sessions } from './sessions/sessions.ts';

const folder = join(import.meta.dirname, '../../../proxy/common/contract/recorded');

type Line =
  | { readonly from: 'proxy'; readonly message: ToOperator }
  | { readonly from: 'operator'; readonly message: ToProxy };

function linesOf(file: string): Line[] {
  const text = readFileSync(join(folder, file), 'utf8').trimEnd();
  return text.split('\n').map((line) => JSON.parse(line) as Line);
}

describe.each(readdirSync(folder))('the recorded session %s', (file) => {
  const lines = linesOf(file);

  it('is understood in both directions', () => {
    for (const line of lines) {
      const read = line.from === 'proxy' ? toOperator.parse(line.message) : toProxy.parse(line.message);
      expect(read).toMatchObject(line.message);
    }
  });

  it('gets the same responses from the current operator', () => {
    const sessions = new Sessions({ log: silent, build: '0.1.0' });
    sessions.publish(delta(unitsOf(lines)));
    if (lines.some(({ message }) => message.type === 'tickets'))
      sessions.shareTickets({ epoch: 41_000, bytes: Buffer.alloc(32, 7) });
    const received: ToProxy[] = [];
    const outlet = { send: (message: ToProxy) => received.push(structuredClone(message)) > 0, close: () => {} };
    const identity = { name: 'p', audiences: ['default'], validForMs: null };
    const session = sessions.open(identity, outlet, () => Promise.resolve(identity));
    for (const { from, message } of lines) if (from === 'proxy') session?.receive(message);
    const recorded = lines.flatMap(({ from, message }) => (from === 'operator' ? [message] : []));
    for (const message of recorded) if (message.type === 'goodbye') session?.end(message.reason);
    expect(received.map(withoutChance)).toEqual(recorded.map(withoutChance));
  });
});

function unitsOf(lines: readonly Line[]): AnyUnit[] {
  const units = new Map<string, unknown>();
  for (const { message } of lines) {
    if (message.type === 'units') for (const unit of message.units) units.set(unit.name, unit);
    if (message.type === 'live') for (const unit of message.upserts) units.set(unit.name, unit);
  }
  return [...units.values()] as AnyUnit[];
}

/** The order of units in a message is not guaranteed, and the session's name is random. The build differs by release. */
function withoutChance(message: ToProxy): unknown {
  if (message.type === 'welcome')
    return { ...message, session: '', build: '', protocol: { ...message.protocol, minor: 0 } };
  if (message.type !== 'units') return message;
  return { ...message, units: message.units.toSorted((a, b) => (a.name < b.name ? -1 : 1)) };
}
