import { expect, it } from 'vitest';
import { kinds } from '#operator/startup/extensions.ts';
import { locationOf } from './field-lines.ts';
import { FileTable } from './file-table.ts';

const service = (name: string, port = 80): string =>
  `---\napiVersion: v1\nkind: Service\nmetadata: {name: ${name}}\nspec:\n  ports: [{port: ${port}}]\n`;

it('finds the lines of Services with equal specs, also after they have moved, and reports only changed ones', () => {
  const table = new FileTable(kinds);
  const write = (text: string): string[] =>
    table
      .update('a.yaml', { text })
      .map((event) =>
        event.type === 'upsert' ? `${event.object.location} ${locationOf(event.object, 'spec.ports')}` : event.type,
      );
  expect(write(service('a') + service('b'))).toEqual(['a.yaml:2 a.yaml:6', 'a.yaml:8 a.yaml:12']);
  expect(write(service('a', 81) + service('b'))).toEqual(['a.yaml:2 a.yaml:6']);
  expect(write(service('b'))).toEqual(['delete', 'a.yaml:2 a.yaml:6']);
  expect(write(service('b') + service('b'))).toEqual(['diagnostics']);
});
