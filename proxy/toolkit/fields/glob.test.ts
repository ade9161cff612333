import { describe, expect, it } from 'vitest';
import { compileGlob } from './glob.ts';

describe('a glob', () => {
  it.each([
    ['*.log', ['app.log', '.log'], ['app.log.gz', 'logs/app.log', 'log']],
    [
      '/home/*/config/*.conf',
      ['/home/ada/config/app.conf'],
      ['/home/ada/settings/app.conf', '/home/a/b/config/x.conf'],
    ],
    ['app?.log', ['app1.log', 'appé.log', 'app🙂.log'], ['app10.log', 'app/.log', 'app.log']],
    ['[a-c]x[^0-9]', ['axz', 'cx-'], ['dxz', 'ax1', 'ax/']],
    ['\\*.txt', ['*.txt'], ['a.txt']],
    ['**a*b', ['ab', 'xaxbxb'], ['ba', 'xaxbx']],
    ['*', ['', 'anything'], ['a/b']],
    ['', [''], ['a']],
  ])('%s matches %j but not %j', (pattern, yes, no) => {
    const glob = compileGlob(pattern);
    expect(yes.filter((text) => glob?.(text) !== true)).toEqual([]);
    expect(no.filter((text) => glob?.(text) !== false)).toEqual([]);
  });

  it.each(['[a', '[', 'a\\', '[a-]'])('%s is invalid', (pattern) => {
    expect(compileGlob(pattern)).toBeNull();
  });
});
