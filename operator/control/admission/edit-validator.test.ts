import { describe, expect, it } from 'vitest';
import { maxRules } from '#operator/resources/http-server/http-server.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';
import { editValidator } from './edit-validator.ts';
import { optionsOf } from '#test/support/extensions.ts';

const object = (text: string): RawObject => objectsFromYaml(text)[0] as RawObject;
const server = (fields = ''): RawObject =>
  object(`{kind: HTTPServer, name: web, port: 80, rules: [{paths: [{backend: a}]}]${fields}}`);
const filters = (kind: string, more = ''): RawObject =>
  object(`{kind: Pipeline, name: a, filters: [{name: m, kind: ${kind}, rules: []}]${more}}`);

const codes = (known: RawObject, edited: RawObject, className = 'easegress'): string[] =>
  editValidator(optionsOf({ portMode: 'files', className }))(known, edited).map(({ code, path }) => `${code} ${path}`);

describe('an edit in a folder', () => {
  it.each<[string, RawObject, RawObject]>([
    ['that is sound', server(), server(', keepAlive: false')],
    ['with an unknown field that resembles none', server(), server(', sparkle: x')],
    [
      'that names a filter which may come later',
      filters('Mock'),
      object('{kind: Pipeline, name: a, filters: [{name: m, filterRef: {name: x}}]}'),
    ],
    ['of an object that was as wrong before', server(', ipFliter: {}'), server(', ipFliter: {}, keepAlive: false')],
    ['that gives the object to another class', server(), server(', className: other, keepAlive: x')],
    ['that takes the object over from another class', server(', className: other'), server(', ipFliter: {}')],
  ])('%s is accepted', (_, known, edited) => {
    expect(codes(known, edited)).toEqual([]);
  });

  it.each<[string, RawObject, RawObject, string]>([
    ['with a protection misspelt', server(), server(', ipFliter: {}'), 'UnknownProtectingField spec.ipFliter'],
    [
      'with one more error than before',
      server(', ipFliter: {}'),
      server(', ipFliter: {}, tsl: {}'),
      'UnknownProtectingField spec.tsl',
    ],
    [
      'with a restriction at the wrong level',
      server(),
      object('{kind: HTTPServer, name: web, port: 80, rules: [{pathPrefix: /public, paths: [{backend: a}]}]}'),
      'UnknownProtectingField spec.rules[0].pathPrefix',
    ],
    ['with a field misspelt', server(), server(', keepAliv: false'), 'UnknownField spec.keepAliv'],
    ['with an unknown filter', filters('Mock'), filters('Mokc'), 'UnknownFilterKind spec.filters[0].kind'],
    [
      'whose flow fits no filter',
      filters('Mock'),
      filters('Mock', ', flow: [{filter: x}]'),
      'UnknownFlowFilter spec.flow[0].filter',
    ],
  ])('%s is refused', (_, known, edited, finding) => {
    const reported = codes(known, edited);
    expect(reported).toContain(finding);
    expect(reported.at(-1)).toBe('EarlierVersionServed ');
    // The next edit is compared with what is served, not with what was refused.
    expect(codes({ ...known, refusedEdit: editValidator(optionsOf())(known, edited) }, edited)).toEqual(reported);
  });

  it('is not reported as closing routes that are still served', () => {
    const rules = Array.from({ length: maxRules + 1 }, () => ({ paths: [{ backend: 'a' }] }));
    const [finding] = editValidator(optionsOf())(server(), { ...server(), spec: { port: 80, rules } });
    expect(finding?.message).toBe(
      `\`rules\` has ${maxRules + 1} entries; expected at most ${maxRules}; split them into several HTTPServers`,
    );
  });
});
