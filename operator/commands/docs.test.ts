import { expect, it } from 'vitest';
import { docsCommand } from './docs.ts';

function printed(...argv: string[]): string {
  let text = '';
  docsCommand(argv, { out: (part) => void (text += part) });
  return text;
}

it.each([
  [[], '# Manual'],
  [['RateLimiter'], '# RateLimiter'],
  [['cache'], 'Why is it not cached?'],
  [['docs/reference/filters/cache.md'], 'Fields of Cache'],
])('prints the page for %j', (argv, part) => {
  expect(printed(...argv)).toContain(part);
});

it('suggests a similar page, and reads no other file', () => {
  expect(() => printed('piplines')).toThrow('did you mean pipelines?');
  expect(() => printed('../README')).toThrow('there is no page');
});

it.each([
  [['zipkin'], 'operations/tracing'],
  [['WASM'], 'reference/filters/wasm-host'],
  [['single', 'page', 'applications'], 'reference/filters/file-server'],
])('finds the page about %j', (argv, page) => {
  expect(printed(...argv).split('\n', 8)).toContain(`easegress docs ${page}`);
});

it.each([
  ['413', 'upload-size'],
  ['whitelist', 'allow-ip-addresses'],
  ['How do I remove the Server header?', 'set-headers'],
  ['too many redirects', 'redirect-to-https'],
  ['mutual TLS', 'client-certificates'],
  ['stripping a prefix before forwarding', 'rewrite-path'],
])('lists a task first for "%s"', (question, task) => {
  expect(printed(question).split('\n', 1)).toEqual([`easegress docs tasks/${task}`]);
});

it('lists no task before the page whose subject was asked for', () => {
  expect(printed('service mesh').split('\n', 1)).toEqual(['easegress docs guides/mesh']);
});
