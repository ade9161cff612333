import { readFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { fc } from '#test/support/property.ts';
import { templateHost } from '#test/support/harness/template-host.ts';
import { TemplateError } from './errors.ts';
import { functions } from './functions/index.ts';
import { compileTemplate } from './template.ts';

// What templates print is compared with Go in golden.test.ts.

function render(template: string, data: unknown = {}): string {
  return compileTemplate(template).render(data, templateHost).text;
}

function mistake(run: () => unknown): string {
  try {
    run();
  } catch (error) {
    if (error instanceof TemplateError) return error.message;
    throw error;
  }
  return '';
}

describe('a template', () => {
  it.each([
    ['a\n  {{ uper .b }}', 'line 2, column 6: unknown function `uper`; did you mean `upper`?'],
    ['{{ $user := 1 }}{{ $usr }}', 'line 1, column 20: undefined variable `$usr`; did you mean `$user`?'],
    ['{{ if .a }}\nb', 'line 1, column 4: this block is not closed; add an `end`'],
    ['{{ substr "a" 1 "b" }}', 'line 1, column 11: expected an int, found "a"'],
    ['{{ .a | upper "b" }}', 'line 1, column 9: `upper` takes 1 argument, not 2'],
    ['{{ env "HOME" }}', 'line 1, column 4: function `env` is not available: '],
  ])('fails to compile %j with: %s', (template, message) => {
    expect(mistake(() => compileTemplate(template))).toContain(message);
  });

  it('can use other delimiters', () => {
    const template = compileTemplate('{{ [[ .a ]] }}', { leftDelim: '[[', rightDelim: ']]' });
    expect(template.render({ a: 1n }, templateHost).text).toBe('{{ 1 }}');
  });

  it('does not see inherited members of an object', () => {
    const names = ['constructor', '__proto__', 'toString', 'hasOwnProperty'];
    const template = names.map((name) => `{{ .${name} }}{{ index . "${name}" }}{{ hasKey . "${name}" }}`).join();
    expect(render(template)).toBe(names.map(() => '<no value><no value>false').join());
    expect(mistake(() => render('{{ "a".constructor }}'))).not.toBe('');
    render('{{ $d := dict }}{{ $_ := set $d "__proto__" (dict "polluted" 1) }}{{ $d.polluted }}');
    expect(({} as Record<string, unknown>)['polluted']).toBeUndefined();
  });

  it('cannot change what belongs to the pipeline', () => {
    const shared = Object.freeze({ a: 1 });
    expect(mistake(() => render('{{ set .a "b" 1 }}', { a: shared }))).toMatch(/read-only/);
    expect(mistake(() => render('{{ unset .a "a" }}', { a: shared }))).toMatch(/read-only/);
    expect(render('{{ merge (dict "b" 2) .a }}', { a: shared })).toBe('map[a:1 b:2]');
  });

  it.each([
    ['{{ repeat 1000000000 "abcdefghij" }}', /longer than 8 MiB/],
    ['{{ range until 1000000000 }}{{ end }}', /exceeds 1000000 steps/],
    ['{{ range 9223372036854775807 }}{{ end }}', /exceeds 1000000 steps/],
    ['{{ seq 0 1000000000 }}', /exceeds 1000000 steps/],
    ['{{ define "a" }}{{ template "a" }}{{ end }}{{ template "a" }}', /nested more than 100 levels/],
    ['{{ $s := "ab" }}{{ range until 60 }}{{ $s = print $s $s }}{{ end }}', /longer than 8 MiB/],
    ['{{ $s := "ab" }}{{ range until 60 }}{{ $s = replace "a" $s $s }}{{ end }}', /longer than 8 MiB/],
    ['{{ range until 900000 }}{{ "some text that fills the output" }}{{ end }}', /more than 8 MiB|steps/],
    ['{{ $l := list 1 }}{{ range until 90 }}{{ $l = list $l $l }}{{ end }}{{ len (toJson $l) }}', /steps|8 MiB/],
    ['{{ $l := list 1 }}{{ range until 90 }}{{ $l = list $l $l }}{{ end }}{{ $l }}', /steps|8 MiB/],
    [
      '{{ $l := list 1 }}{{ $m := list 1 }}{{ range until 90 }}{{ $l = list $l $l }}{{ $m = list $m $m }}{{ end }}{{ deepEqual $l $m }}',
      /steps/,
    ],
    ['{{ $d := dict }}{{ $_ := set $d "self" $d }}{{ $d }}', /nested/],
    ['{{ $d := dict }}{{ $_ := set $d "self" $d }}{{ mustToJson $d }}', /nested/],
    ['{{ $d := dict }}{{ $_ := set $d "self" $d }}{{ mergeObject $d $d $d }}', /steps|nested/],
    ['{{ printf "%9000000d" 1 }}', /8 MiB/],
    ['{{ regexFindAll "a([^z]*z)?" (repeat 100000 "a") -1 }}', /too long to match/],
    ['{{ indent 100000 (repeat 1000 "\\n") }}', /8 MiB/],
    ['{{ join (repeat 100000 "a") (until 1000) }}', /8 MiB/],
  ])('fails quickly, with a reason, when it exceeds a limit: %s', (template, reason) => {
    expect(mistake(() => render(template))).toMatch(reason);
  });

  it.each([
    ['{{ $l = append $l . }}', 40_000],
    ['{{ if lt (len $l) 99999 }}{{ $l = append $l (last $l) }}{{ end }}', 40_000],
    ['{{ $l = concat $l (list .) }}', 40_000],
    ['{{ $l = prepend $l . }}', 4000],
    ['{{ if not (has (toString .) $l) }}{{ $l = append $l (toString .) }}{{ end }}', 4000],
  ])('builds a long list with %s', (step, count) => {
    expect(render(`{{ $l := list }}{{ range until ${count} }}${step}{{ end }}{{ len $l }}`)).toBe(String(count));
  });

  it.each([
    [
      '{{ $l := list }}{{ range until 20000 }}{{ $l = append $l (dict "id" (div . 2)) }}{{ end }}{{ len (uniq $l) }}',
      '10000',
    ],
    ['{{ $m := dict }}{{ range until 20000 }}{{ $_ := merge $m (dict (toString .) 1) }}{{ end }}{{ len $m }}', '20000'],
    ['{{ uniq (list 1 1.0 10 "1" (list 1) (list 1.0) (list "1") -1 0.1) }}', '[1 10 1 [1] [1] -1 0.1]'],
  ])('does work in proportion to its input: %s', (template, expected) => {
    expect(render(template)).toBe(expected);
  });

  it.each([
    ['{{ $b := $a }}{{ $a = append $a 3 }}{{ $b }}', '[1 2]'],
    ['{{ $b := dict "a" $a }}{{ $a = append $a 3 }}{{ $b.a }}', '[1 2]'],
    ['{{ $a = append $a $a }}{{ $a = concat $a $a }}{{ $a }}', '[1 2 [1 2] 1 2 [1 2]]'],
    ['{{ range $a }}{{ $a = append $a . }}{{ end }}{{ $a }}', '[1 2 1 2]'],
    ['{{ with $a = append $a 3 }}{{ $a = append $a 4 }}{{ . }}{{ end }}', '[1 2 3]'],
  ])('does not change a list that something else refers to: %s', (template, expected) => {
    expect(render(`{{ $a := list 1 }}{{ $a = append $a 2 }}${template}`)).toBe(expected);
  });

  it('is refused when blocks are nested too deeply', () => {
    expect(mistake(() => compileTemplate('{{ if 1 }}'.repeat(5000)))).toMatch(/nested/);
    expect(mistake(() => compileTemplate(`{{ ${'('.repeat(5000)}1${')'.repeat(5000)} }}`))).toMatch(/nested/);
  });

  it('either compiles or reports the location of the error, for any input', async () => {
    const words =
      '{{ }} {{- -}} ( ) | := = , . $ $x .a .a.b if else end range with define template block break nil true print and ' +
      '"a" " ` \' 1 -1.5 0x /* */ \\ é 😀 \ud800 len upper';
    const word = fc.constantFrom(' ', '\n', ...words.split(' '));
    const template = fc.array(word, { maxLength: 40 }).map((words) => words.join(''));
    await fc.assert(
      fc.property(template, (text) => {
        try {
          compileTemplate(text).render({ a: { b: [1n, 'x'] } }, templateHost);
        } catch (error) {
          expect(error).toBeInstanceOf(TemplateError);
          const { line, column } = error as TemplateError;
          const lines = text.split('\n');
          expect(line).toBeLessThanOrEqual(lines.length);
          expect(column).toBeLessThanOrEqual((lines[line - 1] ?? '').length + 1);
        }
      }),
      { numRuns: 3000 },
    );
  });

  it('has all its functions in the README', () => {
    const readme = readFileSync(path.join(import.meta.dirname, '../../../docs/reference/templates.md'), 'utf8');
    const named = new Set([...readme.matchAll(/`(\w+)`/g)].map(([, name]) => name));
    const missing = Object.keys(functions).filter((name) => !named.has(name) && !/^must|^must_/.test(name));
    expect(missing).toEqual([]);
  });
});
