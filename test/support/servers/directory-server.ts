// A real LDAP directory (slapd) on loopback, with StartTLS on one port and TLS on another. Users are `uid=NAME,ou=people,dc=test`.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { reservePort } from '../ports.ts';
import { testAuthority } from '../fixtures/tls.ts';

export interface DirectoryServer extends AsyncDisposable {
  readonly port: number;
  readonly securePort: number;
  /** PEM. Its certificate is for `localhost`. */
  readonly ca: string;
}

/** Returns slapd's folder, or why it cannot be installed here. */
export function installSlapd(): { readonly folder: string } | { readonly reason: string } {
  const script = path.join(import.meta.dirname, '../../../hack/install/test-servers/slapd.sh');
  try {
    const output = execFileSync('bash', [script], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] });
    return { folder: output.trim().split('\n').at(-1) ?? '' };
  } catch (error) {
    const { stderr = '' } = error as { readonly stderr?: string };
    return { reason: `slapd cannot be installed: ${stderr.trim().split('\n').at(-1) ?? ''}` };
  }
}

/** `more` has lines for the global part of slapd.conf, and entries in LDIF. */
export async function startDirectory(
  folder: string,
  passwords: Readonly<Record<string, string>>,
  more: { readonly settings?: readonly string[]; readonly entries?: readonly string[] } = {},
): Promise<DirectoryServer> {
  const data = mkdtempSync(path.join(tmpdir(), 'slapd-'));
  const authority = testAuthority('directory');
  const own = authority.server('localhost');
  const file = (name: string, text: string): string => {
    writeFileSync(path.join(data, name), text);
    return path.join(data, name);
  };
  const installed = path.join(folder, 'unpacked');
  const schemas = ['core', 'cosine', 'inetorgperson'].map(
    (name) => `include ${installed}/etc/ldap/schema/${name}.schema`,
  );
  const [modules] = readdirSync(path.join(installed, 'usr/lib'), { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && entry.name === 'ldap')
    .map((entry) => path.join(installed, 'usr/lib', entry.name));
  const configuration = file(
    'slapd.conf',
    [
      ...schemas,
      `modulepath ${modules ?? ''}`,
      'moduleload back_mdb',
      `TLSCACertificateFile ${file('ca.pem', authority.ca)}`,
      `TLSCertificateFile ${file('cert.pem', own.certificate)}`,
      `TLSCertificateKeyFile ${file('key.pem', own.key)}`,
      ...(more.settings ?? []),
      'database mdb',
      'suffix "dc=test"',
      `directory ${data}`,
      '',
    ].join('\n'),
  );
  const people = Object.entries(passwords).map(([name, password]) => {
    const rdn = Buffer.from(`uid=${name.replaceAll(',', '\\,')},ou=people,dc=test`).toString('base64');
    const fields = [`uid:: ${Buffer.from(name).toString('base64')}`, `userPassword: ${password}`];
    return [`dn:: ${rdn}`, 'objectClass: account', 'objectClass: simpleSecurityObject', ...fields].join('\n');
  });
  const top = 'dn: dc=test\nobjectClass: domain\ndc: test';
  const group = 'dn: ou=people,dc=test\nobjectClass: organizationalUnit\nou: people';
  const entries = file('entries.ldif', `${[top, group, ...people, ...(more.entries ?? [])].join('\n\n')}\n`);
  const slapd = path.join(folder, 'slapd');
  execFileSync(slapd, ['-Tadd', '-f', configuration, '-l', entries], { stdio: ['ignore', 'ignore', 'pipe'] });

  const [port, securePort] = [await reservePort(), await reservePort()];
  const urls = `ldap://127.0.0.1:${port} ldaps://127.0.0.1:${securePort}`;
  const server = spawn(slapd, ['-f', configuration, '-h', urls, '-d', '0'], { stdio: 'ignore' });
  const ended = once(server, 'exit');
  while (!(await accepts(port))) {
    if (server.exitCode !== null) throw new Error(`slapd ended with code ${server.exitCode}`);
    await sleep(20);
  }
  return {
    port,
    securePort,
    ca: authority.ca,
    async [Symbol.asyncDispose]() {
      server.kill();
      await ended;
      rmSync(data, { recursive: true, force: true });
    },
  };
}

function accepts(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1');
    socket.on('connect', () => resolve(true)).on('error', () => resolve(false));
    socket.on('connect', () => socket.destroy());
  });
}
