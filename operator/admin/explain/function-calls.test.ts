import { describe, expect, it } from 'vitest';
import { explain } from '#proxy/runtime/explain/explain.ts';
import { functionLabel, readyLabel } from '#operator/features/functions/resources/revision.ts';
import { manifest, object } from '#test/support/fixtures/manifests.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { explainCommand } from '#operator/commands/explain/explain.ts';
import { statusCommand } from '#operator/commands/status/status.ts';
import { validate } from '#operator/commands/validate.ts';

const inline = { runtime: 'inline', source: { inline: "export default () => new Response('hi')" } };
const hello = (spec: object = {}) => object('FunctionSpec', 'hello', { ...inline, ...spec });

const explained = (url: string, ...objects: readonly Readonly<Record<string, unknown>>[]) =>
  runCommand((argv, terminal) => explainCommand(argv, terminal, explain), [url, '-f', '-'], manifest(...objects));

describe('explain', () => {
  it('names the function, and the path that it sees', async () => {
    const { code, out } = await explained('localhost/fn/default/hello/a?b', hello());
    expect(out).toContain('  asks for  /a?b\n  function  default/hello\n');
    expect(code).toBe(0);
  });

  it('shows the revisions, and does not treat a revision without instances as an error', async () => {
    const metadata = { name: 'hello-00001', labels: { [functionLabel]: 'hello', [readyLabel]: 'true' } };
    const revision = { apiVersion: 'apps/v1', kind: 'ControllerRevision', metadata, revision: 1, data: inline };
    const { code, out } = await explained('localhost/fn/default/hello', hello(), revision);
    expect(out).toContain('default/hello: hello-00001 100%');
    expect(out).toContain('no instance is ready, so requests wait for one');
    expect(code).toBe(0);
  });

  it('says that a function is stopped', async () => {
    const { code, out } = await explained('localhost/fn/default/hello', hello({ state: 'stopped' }));
    expect([code, out]).toEqual([1, expect.stringContaining('default/hello is stopped, so it answers 503')]);
  });

  it('says why the function that names a host does not serve it', async () => {
    const { out } = await explained('a.test', hello({ className: 'other', route: { hosts: ['a.test'] } }));
    expect(out).toContain('FunctionSpec default/hello: not served here: `className` is "other"');
  });
});

describe('validate and status', () => {
  it.each([validate, statusCommand])('fail for a syntax error, with line and column', async (command) => {
    const { code, out } = await runCommand(
      command,
      ['-f', '-'],
      manifest(hello({ source: { inline: '\nexport default (a: number) => a +;' } })),
    );
    expect([code, out]).toEqual([1, expect.stringContaining('line 2, column 34: Unexpected token')]);
  });

  it('accept a container function from a file, which is probably meant for a cluster', async () => {
    const { code, out } = await runCommand(
      validate,
      ['-f', '-'],
      manifest(object('FunctionSpec', 'a', { runtime: 'container', image: 'a' })),
    );
    expect([code, out]).toEqual([0, expect.stringContaining('[RuntimeNeedsCluster]')]);
  });
});
