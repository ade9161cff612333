// The JSON Schema in the language server that most editors use for YAML, and completion in real shells.

import { spawn } from 'node:child_process';
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { easegress, env, root, run } from './tools.ts';

const folder = mkdtempSync(path.join(tmpdir(), 'easegress-editors-'));
afterAll(() => rmSync(folder, { recursive: true }));

interface Message {
  readonly id?: number;
  readonly method?: string;
  readonly params?: { readonly uri?: string; readonly diagnostics?: readonly { readonly message: string }[] };
  readonly result?: { readonly items: readonly { readonly label: string }[] };
}

describe('yaml-language-server', () => {
  const server = spawn('yaml-language-server', ['--stdio'], { env, stdio: ['pipe', 'pipe', 'inherit'] });
  const received: Message[] = [];
  let [pending, ids] = [Buffer.alloc(0), 0];

  function send(message: object): void {
    const text = JSON.stringify({ jsonrpc: '2.0', ...message });
    server.stdin.write(`Content-Length: ${Buffer.byteLength(text)}\r\n\r\n${text}`);
  }
  server.stdout.on('data', (data: Buffer) => {
    pending = Buffer.concat([pending, data]);
    for (;;) {
      const [head = '', length] = /^Content-Length: (\d+)\r\n\r\n/.exec(pending.toString('latin1', 0, 64)) ?? [];
      const end = head.length + Number(length);
      if (!(pending.length >= end)) return;
      const message = JSON.parse(pending.toString('utf8', head.length, end));
      pending = pending.subarray(end);
      // With its defaults, the server would download schemas.
      const offline = {
        validate: true,
        completion: true,
        schemaStore: { enable: false },
        kubernetesCRDStore: { enable: false },
      };
      if (message.method === 'workspace/configuration') send({ id: message.id, result: [offline, {}, {}, {}, {}] });
      else received.push(message);
    }
  });
  const next = (is: (message: Message) => boolean) => vi.waitUntil(() => received.find(is), { timeout: 60_000 });
  async function ask(method: string, params: object) {
    const id = ++ids;
    send({ id, method, params });
    return (await next((message) => message.id === id && message.method === undefined)).result;
  }
  function open(body: string): string {
    const uri = `file://${folder}/${++ids}.yaml`;
    const text = `# yaml-language-server: $schema=schema.json\n${body}`.replaceAll(
      /^---\n/gm,
      '$&# yaml-language-server: $schema=schema.json\n',
    );
    send({ method: 'textDocument/didOpen', params: { textDocument: { uri, languageId: 'yaml', version: 1, text } } });
    return uri;
  }
  async function problems(body: string): Promise<string[]> {
    const uri = open(body);
    const { params } = await next((message) => message.params?.uri === uri);
    return params?.diagnostics?.map(({ message }) => message) ?? [];
  }
  async function offers(body: string): Promise<string[]> {
    const lines = body.split('\n');
    const position = { line: lines.length, character: lines.at(-1)?.length };
    const result = await ask('textDocument/completion', { textDocument: { uri: open(body) }, position });
    return result?.items.map(({ label }) => label) ?? [];
  }
  const pipeline =
    'apiVersion: easegress.megaease.com/v1alpha1\nkind: Pipeline\nspec:\n  filters:\n    - name: a\n      ';

  beforeAll(async () => {
    writeFileSync(path.join(folder, 'schema.json'), await easegress('schema'));
    await ask('initialize', {
      processId: process.pid,
      rootUri: null,
      capabilities: { workspace: { configuration: true } },
    });
    send({ method: 'initialized', params: {} });
  });
  afterAll(() => void server.kill());

  it('completes the kinds of filters, and the fields of the chosen one', async () => {
    expect(await offers(`${pipeline}kind: `)).toEqual(expect.arrayContaining(['Proxy', 'Validator']));
    const fields = await offers(`${pipeline}kind: Validator\n      `);
    expect(fields).toEqual(expect.arrayContaining(['jwt', 'basicAuth']));
    expect(fields).not.toContain('pools');
  });

  it.each([
    ['kind: Validator\n      jwt: { audience: a }', /audience is not allowed/],
    ['kind: Mock\n      rules: [{ match: {}, code: many }]', /Incorrect type/],
    ['kind: Proxy', /Missing property "pools"/],
    ['kind: JWT', /Value is not accepted/],
  ])('flags %j', async (fields, message) => {
    expect((await problems(`${pipeline}${fields}\n`)).join()).toMatch(message);
  });

  it('flags nothing in the samples', async () => {
    const files = globSync('config/*sample*/**/*.yaml', { cwd: root });
    const found = await Promise.all(
      files.map(async (file) =>
        (await problems(readFileSync(path.join(root, file), 'utf8'))).map((text) => `${file}: ${text}`),
      ),
    );
    expect(files.length).toBeGreaterThan(50);
    expect(found.flat()).toEqual([]);
  });
});

const completes: Record<string, (script: string, line: string) => Promise<string>> = {
  bash: (script, line) =>
    run('bash', [
      '-c',
      `. ${script}; COMP_WORDS=(${line}); COMP_CWORD=$((\${#COMP_WORDS[@]} - 1)); _easegress; echo "\${COMPREPLY[@]}"`,
    ]),
  // Its completion only works on a terminal.
  zsh: (script, line) =>
    run('zsh', [
      '-fc',
      `zmodload zsh/zpty; zpty z zsh -fi
       zpty -w z 'autoload -U compinit; compinit -uD; . ${script}; easegress() { echo "got:$* e""nd" }; echo rea""dy'
       zpty -r z out '*ready*'; zpty -w z $'${line}\\t'; zpty -r z out '* end*'; echo "$out"`,
    ]),
  fish: (script, line) => run('fish', ['--no-config', '-c', `source ${script}; complete -C '${line}'`]),
};

it.each(Object.entries(completes))('%s completes commands, their words and their flags', async (shell, complete) => {
  const script = path.join(folder, shell);
  writeFileSync(script, await easegress('completion', shell));
  expect(await complete(script, 'easegress vali')).toContain('validate');
  expect(await complete(script, 'easegress migrate ng')).toContain('nginx');
  expect(await complete(script, 'easegress run --port-o')).toContain('--port-offset');
});
