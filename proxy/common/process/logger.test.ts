import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { describe, expect, it } from 'vitest';
import { createLogger } from './logger.ts';

/** The standard output of a process that has no room for its log. */
function run(script: string): string {
  const full = openSync('/dev/full', 'w');
  const code = `
    import { createLogger } from './logger.ts';
    import { lineOutlet } from './output.ts';
    import { logWarningsAndCrashes } from './warnings-and-crashes.ts';
    ${script}
    setTimeout(() => console.log('goes on'), 50);`;
  const { stdout } = spawnSync(process.execPath, ['--input-type=module', '--eval', code], {
    cwd: import.meta.dirname,
    stdio: ['ignore', 'pipe', full],
    encoding: 'utf8',
  });
  closeSync(full);
  return stdout;
}

describe.runIf(process.platform === 'linux')('a process whose log is on a full disk', () => {
  it.each(['json', 'text'])('keeps running, with %s lines', (format) => {
    const script = `
      const log = createLogger({ level: 'info', format: '${format}' });
      logWarningsAndCrashes(log, () => process.exit(1));
      for (const line of ['one', 'two']) log.warn({}, line);`;
    expect(run(script)).toBe('goes on\n');
  });

  it('keeps running when it writes messages about objects for users', () => {
    expect(run(`for (const line of ['one', 'two']) lineOutlet(2).write(line);`)).toBe('goes on\n');
  });
});

describe('client text in the log', () => {
  const controls = '\0\x1b\x7f\x85\x9b\u061c\u200e\u200f\u2028\u2029\u202e\u2066\r\n';

  function logged(format: 'json' | 'text', text: string): string {
    let line = '';
    const log = createLogger({ level: 'info', format, destination: { write: (written) => (line += written) } });
    log.info({ id: text, list: [text], err: new Error(text) }, text);
    return line;
  }

  it.each(['json', 'text'] as const)('has no raw control character in a %s line', (format) => {
    for (const control of controls) expect(logged(format, `a${control}b`)).toMatch(/^[ -~]+\n$/);
  });

  it('keeps its value in JSON', () => {
    expect(JSON.parse(logged('json', controls))).toMatchObject({ id: controls, list: [controls], msg: controls });
  });

  it('is quoted in text if it has escapes, and otherwise stays as it is', () => {
    expect(logged('text', 'a\u202eb')).toContain(' id="a\\u202eb" ');
    expect(logged('text', 'Zoë-می\u200cروم')).toContain(' id=Zoë-می\u200cروم ');
  });
});

it('keeps lines in order for a reader that stalls, and counts the lines that it drops', async () => {
  const code = `
    import { droppedLines, lineOutlet } from './output.ts';
    for (let line = 0; line < 1000; line++) lineOutlet(2).write(String(line).padEnd(9999) + '\\n');
    console.log(droppedLines());
    process.stdin.resume();`;
  using child = spawn(process.execPath, ['--input-type=module', '--eval', code], { cwd: import.meta.dirname });
  const dropped = Number(String(await once(child.stdout, 'data')));
  expect(dropped).toBeGreaterThan(0);
  let next = 0;
  for await (const line of createInterface(child.stderr)) {
    expect(line).toBe(String(next++).padEnd(9999));
    if (next + dropped === 1000) child.stdin.end();
  }
  expect(next + dropped).toBe(1000);
});
